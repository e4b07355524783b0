// @ts-check
// The player's controls: play, pause, speed and stops. While it plays, the position is its own. Whenever it stops, it
// chooses the event there, which the story, the diagram and the address then follow.

/**
 * @typedef {object} Chosen
 * @property {number} event
 * @property {number} step The index of a line of the story, or -1.
 * @property {number} [after] The share of the way to the next event.
 * @property {number} [entry] A log index. It stays selected while the event changes.
 * @property {string} [group] The group whose log has that entry.
 * @property {number} [message] The sending of a message that was clicked in the player, which stays where it is.
 * @property {string} [value] The `id` of the value that is followed.
 * @property {string} [runs] The file and the line whose executions are listed, as in `0.12`.
 * @property {number} [row] A row of the code. The event is then the one at which the diagram stands.
 * @property {number} [rowNode] The node that runs that row.
 * @property {boolean} [isOfOtherTurn] True if the event only marks the row's place in the run.
 *
 * @typedef {{ speed: number, nonstop: boolean }} Playback
 */

const SPEEDS = [0.25, 0.5, 1, 2, 4, 8, 16];
/** A frame advances by at most this time, so that the run does not jump when a hidden tab comes back. */
const FRAME_MS_MAX = 100;
const NUDGE_MS = 100;

/**
 * @param {PageRun} run
 * @param {Playback} playback The controls change these settings.
 * @param {{ choose: (chosen: Chosen) => void, saveSettings: () => void, starts: () => void,
 *   drawLogs: (state: ClusterView, look: LogLook) => void }} page `choose` calls `show` in turn.
 */
const playerOf = (run, playback, page) => {
  const slider = /** @type {HTMLInputElement} */ (elementOf("position"));
  const speeds = /** @type {HTMLSelectElement} */ (elementOf("speed"));
  const stopping = /** @type {HTMLInputElement} */ (elementOf("stopping"));
  const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
  /** @type {ReturnType<typeof sceneOf>} It is made when the player is first shown. */
  let scene;
  let position = 0;
  let line = -1;
  /** @type {number | undefined} The request for the next frame, while the run plays. */
  let request;

  const draw = () => {
    scene.draw(position, line, reducedMotion.matches);
    slider.valueAsNumber = (position / (scene.pace.end || 1)) * Number(slider.max);
    setText(elementOf("go"), request !== undefined ? "Pause" : position >= scene.pace.end ? "Replay" : "Play");
  };

  const cancel = () => {
    if (request !== undefined) cancelAnimationFrame(request);
    request = undefined;
  };

  /** @type {(wanted: number, message?: number) => void} */
  const stopAt = (wanted, message) => {
    const { place, after } = scene.pace.momentAt(Math.max(0, Math.min(scene.pace.end, wanted)));
    page.choose({ event: run.events[place].number, step: -1, after: Math.floor(after * 1e4) / 1e4, message });
  };

  const pause = () => {
    if (request !== undefined) stopAt(position);
  };

  const play = () => {
    const { stops, end } = scene.pace;
    // Several lines may have one position, and each of them is a stop.
    let next = 1 + (line >= 0 ? stops.findIndex((stop) => stop.line === line) : lastUpTo(stops, position, (stop) => stop.position));
    if (position >= end && next === stops.length) [position, next] = [0, 0];
    line = -1;
    page.starts();
    /** @type {number | undefined} */
    let before;
    /** @type {FrameRequestCallback} */
    const advance = (now) => {
      position += Math.min(FRAME_MS_MAX, now - (before ?? now)) * playback.speed;
      before = now;
      for (; stops[next]?.position <= position; next += 1) {
        const step = stops[next].line;
        if (!playback.nonstop) return page.choose({ event: run.header.story.steps[step].event, step });
      }
      if (position >= end) return stopAt(end);
      request = requestAnimationFrame(advance);
      draw();
    };
    request = requestAnimationFrame(advance);
    draw();
  };

  const toggle = () => (request === undefined ? play() : pause());

  const showSettings = () => {
    speeds.value = `${playback.speed}`;
    stopping.checked = !playback.nonstop;
  };

  /** @type {(settings: Partial<Playback>) => void} */
  const set = (settings) => {
    Object.assign(playback, settings);
    showSettings();
    page.saveSettings();
  };

  /** @type {(by: number) => void} */
  const shiftSpeed = (by) => set({ speed: SPEEDS[SPEEDS.indexOf(playback.speed) + by] ?? playback.speed });

  speeds.append(...SPEEDS.map((speed) => new Option(`${speed}\u00d7`, `${speed}`)));
  speeds.addEventListener("change", () => set({ speed: Number(speeds.value) }));
  stopping.addEventListener("change", () => set({ nonstop: !stopping.checked }));
  elementOf("go").addEventListener("click", toggle);
  elementOf("rewind").addEventListener("click", () => stopAt(0));
  // In a long run, one pixel of the slider is many seconds.
  elementOf("nudge-back").addEventListener("click", () => stopAt(position - NUDGE_MS));
  elementOf("nudge-ahead").addEventListener("click", () => stopAt(position + NUDGE_MS));
  slider.addEventListener("wheel", (turn) => {
    turn.preventDefault();
    stopAt(position + turn.deltaY + turn.deltaX);
  }, { passive: false });
  slider.addEventListener("input", () => {
    cancel();
    position = (slider.valueAsNumber / Number(slider.max)) * scene.pace.end;
    line = -1;
    draw();
  });
  slider.addEventListener("change", () => stopAt(position));
  elementOf("stage").addEventListener("click", ({ target }) => {
    const sent = /** @type {Element} */ (target).closest("[data-sent]")?.getAttribute("data-sent");
    if (sent) stopAt(position, Number(sent));
  });
  reducedMotion.addEventListener("change", () => scene && draw());

  return {
    pause,
    cancel,
    /** These keys do not interrupt the playing unless they move the position. */
    keys: {
      " ": toggle,
      k: toggle,
      "[": () => shiftSpeed(-1),
      "]": () => shiftSpeed(1),
      ",": () => stopAt(position - NUDGE_MS),
      ".": () => stopAt(position + NUDGE_MS),
      s: () => set({ nonstop: !playback.nonstop }),
    },
    /** @type {(chosen: Chosen, withHeartbeats: boolean) => void} */
    show: (chosen, withHeartbeats) => {
      if (scene?.pace.withHeartbeats === withHeartbeats) scene.resize();
      else scene = sceneOf(run, coloursOf(changesOf(run, {})), withHeartbeats, page.drawLogs);
      position = scene.pace.positionOf(chosen.event, chosen.after);
      line = chosen.step;
      showSettings();
      draw();
      slider.ariaValueText = elementOf("clock").textContent;
    },
  };
};
