// @ts-check
// What the player shows at a position. All that takes a pass over the run is done once, before the first frame.

/**
 * @param {PageRun} run
 * @param {(term: number) => string} colour
 * @param {boolean} withHeartbeats
 * @param {(state: ClusterView, look: LogLook) => void} drawLogs
 */
const sceneOf = (run, colour, withHeartbeats, drawLogs) => {
  const { story, verdict } = run.header;
  const obstacles = obstaclesOf(run);
  const flights = flightsOf(run, obstacles);
  const pace = paceOf(run, flights, withHeartbeats);
  const guests = guestsOf(run, flights);
  const stateOf = nodeTracksOf(run);
  const { isPublished, hasEstimates, timerAt } = timersOf(run);
  const whole = firstWholePlace(run);
  const servers = serverGroupsOf(run).flatMap((group) => Array.from({ length: group.servers }, (_, own) => group.first + own));
  const onLinks = obstacles.filter(({ from, to }) => from !== to);
  const obstaclesNear = bandsOf(onLinks, (/** @type {Obstacle} */ { begin, end }) => [begin, end]);
  const marked = run.events.filter(({ labels, narration }) => narration || labels?.length > 0);
  const failsAt = verdict === "fail" ? pace.stops.at(-1)?.position ?? pace.end : Infinity;
  elementOf("timers-published").hidden = !isPublished;
  elementOf("timers-estimated").hidden = !hasEstimates;
  const ticks = pace.stops.map(({ position }) => `M${position / (pace.end || 1)} 0v1`);
  elementOf("stop-marks").setAttribute("d", ticks.join(""));
  const drawRoster = rosterOf(elementOf("roster"), run, colour);
  let drawStage = stageOf(elementOf("stage"), run, guests, colour);

  /** @type {(position: number, isStill: boolean) => Frame} */
  const frameAt = (position, isStill) => {
    const { place, at } = pace.momentAt(position);
    const isWhole = place >= whole;
    const seated = guests.map((sharing) => (entryAt(sharing, place) ?? sharing[0]).node);
    const present = new Set([...servers, ...seated]);
    /** @type {(obstacle: Obstacle) => boolean} */
    const isShown = ({ from, to, begin, end }) => begin <= place && place < end && present.has(from) && present.has(to);
    return {
      nodes: [...present].map((node) => {
        const state = stateOf(node, place);
        const hasTimer = isWhole && !state.isDown && groupOf(run, node);
        return { node, state, timer: hasTimer ? timerAt(node, place, at) : undefined };
      }),
      obstacles: [...obstaclesNear(place, place)].filter(isShown),
      flights: pace.flightsAt(position, isStill),
      facts: position >= failsAt ? story.facts ?? [] : [],
      isWhole,
      isStill,
    };
  };

  /**
   * The words of the diagram's last mark up to a place.
   * @type {(place: number) => string}
   */
  const latestAt = (place) => {
    const event = marked[lastUpTo(marked, run.events[place].number, ({ number }) => number)];
    return event ? `${momentOf(run, event.at)} s: ${event.narration ?? `${nodeOf(run, event)} ${event.labels[0]}`}` : "";
  };

  /**
   * Shows the line of the story at which the player has stopped. If `line` is -1, the last line passed stays, in grey.
   * @type {(position: number, line: number) => void}
   */
  const drawCaption = (position, line) => {
    const shown = line >= 0 ? line : pace.stops[lastUpTo(pace.stops, position, (stop) => stop.position)]?.line ?? -1;
    const isOver = line < 0 && position >= pace.end;
    const caption = elementOf("caption");
    caption.classList.toggle("now", line >= 0 || isOver);
    caption.classList.toggle("wrong", position >= failsAt);
    setText(caption.children[0], isOver || shown < 0 ? "" : `${shown + 1}`);
    setText(caption.children[1], isOver ? `The run ends. ${story.headline}` : story.steps[shown]?.text ?? "The run begins");
  };

  return {
    pace,
    resize: () => {
      drawStage = stageOf(elementOf("stage"), run, guests, colour);
    },
    /** @type {(position: number, line: number, isStill: boolean) => void} */
    draw: (position, line, isStill) => {
      const { place, at, skipped } = pace.momentAt(position);
      const frame = frameAt(position, isStill);
      drawStage(frame);
      drawRoster(frame);
      const states = Array.from({ length: run.columns }, (_, node) => stateOf(node, place));
      const lives = states.map(({ life }) => life);
      drawLogs({ lives, former: states.map(({ former }) => former), down: states.map(({ isDown }) => isDown) }, { colour, facts: frame.facts });
      drawCaption(position, line);
      // The states between the events of the omitted part are not known, so the clock waits at the last event.
      setText(elementOf("clock"), `${momentOf(run, frame.isWhole ? at : run.events[place].at)} s`);
      setText(elementOf("latest"), latestAt(place));
      const what = frame.isWhole ? "of idle time" : "omitted from this page";
      setText(elementOf("skipping"), skipped >= SLOW ? `\u00bb skipping ${momentOf(run, skipped, 2)} s ${what}` : "");
    },
  };
};
