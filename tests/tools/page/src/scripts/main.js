// Joins the parts: one chosen event, which the story, the picture, the states, the inspector and the player
// follow, and which the address names. `page.html` calls `start` after the labs' scripts.

// The pixels that stay in view beside a chosen event's line, for its label.
const LABEL_ROOM = 170;

const start = () => {
  const run = readRun(JSON.parse(document.getElementById("run").textContent));
  const code = readCode(run, JSON.parse(document.getElementById("code").textContent));
  document.body.classList.toggle("traced", Boolean(code));
  const scroll = document.getElementById("scroll");
  const { steps } = run.header.story;
  const stateAt = foldRun(run);
  const chosen = { event: run.events.at(-1)?.number ?? 0, step: -1 };
  const playback = { speed: 1, nonstop: false };
  // These depend on the settings in `view`.
  let view, drawn, axis, geometry, picture, colour, drawStates, drawOverview;
  // The name of the group that is open only because the chosen event lies inside it.
  let revealed;
  // How the selection is changing, which decides what Back returns to (`address.js`).
  let how = "jump";
  const as = (way, action) => {
    how = way;
    action();
    how = "jump";
  };

  const measure = (width = scroll.clientWidth, isOnPaper = false) => {
    geometry = geometryOf(run, drawn, width, { isOnPaper, wantsChart: view.chart });
    document.getElementById("chart").hidden = !geometry.isChartOptional;
    logs.measure(isOnPaper ? width : undefined);
    document.getElementById("paper").style.minWidth = geometry.width > width ? `${geometry.width}px` : "";
    if (drawn.columns) showBands(run, drawn, geometry, toggle);
  };

  // If the diagram needs more room, the inspector moves below the story, or the editor becomes narrower. Opening a group
  // moves neither.
  const fitPanes = () => {
    const wanted = drawn.columns ? pictureWidthOf(run, layoutOf(run, []), "wanted") : pictureWidthOf(run, drawn, "wanted");
    document.body.classList.toggle("broad", !code && wanted > innerWidth * 0.55 - 36);
    document.body.style.setProperty("--diagram", `${wanted}px`);
  };

  const layOut = (wanted) => {
    if (JSON.stringify(wanted) === JSON.stringify(view)) return;
    view = wanted;
    document.body.classList.toggle("wide", view.wide);
    document.body.classList.toggle("play", view.play);
    for (const name of SWITCHES) document.getElementById(name).ariaPressed = view[name];
    document.body.classList.toggle("diagram", view.diagram);
    drawn = drawnOf(run, view);
    fitPanes();
    colour = coloursOf(drawn);
    logs.setGroups(serverGroupsOf(run).filter(({ name }) => view.play || !drawn.columns?.some(({ party, isClosed }) => isClosed && party.name === name)));
    drawStates = statesOf(run, drawn, stateAt, colour);
    axis = axisOf(run, drawn, scroll.clientHeight, view.zoom);
    picture = pictureOf(run, drawn, axis, colour);
    drawOverview = overviewOf(run, drawn, axis, colour, (event, isDrag) => as(isDrag ? "stay" : "jump", () => choose.event(event.number, { mayOpen: false })));
    document.getElementById("paper").style.height = `${axis.height}px`;
    measure();
    draw(true);
  };

  let isAsked = false;
  const draw = (isResized = false) => {
    if (view.play) return;
    if (isResized) drawOverview(scroll.scrollTop, scroll.clientHeight, true);
    if (isAsked) return;
    isAsked = true;
    requestAnimationFrame(() => {
      isAsked = false;
      if (view.play) return;
      const { scrollTop, scrollLeft, clientHeight } = scroll;
      for (const id of ["bands", "states"]) document.getElementById(id).style.setProperty("--scrolled", `${scrollLeft}px`);
      drawOverview(scrollTop, clientHeight, false);
      picture.draw(scrollTop, geometry, clientHeight, chosen, scrollLeft);
    });
  };

  const stateAfter = (number) => stateAt(sectionAround(run, run.placeOf(number))[1]);
  const drawServers = (number) => {
    drawStates(run.placeOf(number), geometry);
    logs.draw(stateAfter(number), { colour, facts: run.header.story.facts ?? [], entry: chosen.entry });
  };

  // The states at an event; and its causes, unless it is a step, which the story explains.
  const show = (number, withCauses = chosen.step < 0 && !chosen.isOfOtherTurn) => {
    const event = run.eventOf(number);
    if (!event) return;
    if (view.play) player.show(chosen, view.heartbeats);
    else drawServers(number);
    picture.trace(withCauses && !drawn.followed ? chainOf(run, event) : new Set());
  };

  // Opens the group that hides an event. That group closes again at a step of the story that lies elsewhere.
  const reveal = (event, isStep) => {
    const { name } = partyAt(run, event) ?? {};
    if (isStep && revealed !== undefined && revealed !== name) {
      layOut({ ...view, open: view.open.filter((other) => other !== revealed) });
      revealed = undefined;
    }
    if (!drawn.columns.some(({ party, isClosed }) => isClosed && party.name === name) || !isInside(run, drawn, event)) return;
    layOut({ ...view, open: [...view.open, name] });
    revealed = name;
  };

  const choose = {
    event: (number, { step = steps.findIndex((other) => other.event === number), mayOpen = true, after, row, message, value, runs } = {}) => {
      const event = run.eventOf(number);
      if (!event) return;
      player.cancel();
      showNotice("");
      if (mayOpen && drawn.columns) reveal(event, step >= 0);
      const turn = code?.rows[row]?.turn;
      const isOfOtherTurn = turn !== undefined && code.rowAt(event)?.turn !== turn && step < 0;
      Object.assign(chosen, { event: number, step, after, row, message, value, runs, rowNode: turn?.node ?? undefined, isOfOtherTurn });
      const state = view.play && after !== undefined ? stateAt(run.placeOf(number)) : stateAfter(number);
      const subject = { run, code, chosen, event: run.eventOf(message) ?? event, state, stateAfter, drawn, groups: logs.groups(), link, select };
      inspector.show(subject);
      editor?.show(subject);
      show(number);
      showStory(chosen);
      showFollowed(drawn.followed);
      const column = drawn.columnOf(chosen.rowNode ?? serverOf(event, run.columns) ?? event.node ?? undefined);
      if (mayOpen && column !== undefined) scrollSideways(column, column, LABEL_ROOM);
      const y = axis.heightOf(event);
      if (y < scroll.scrollTop + 60 || y > scroll.scrollTop + scroll.clientHeight - 60) scroll.scrollTop = y - scroll.clientHeight * 0.7;
      writeAddress(chosen, view, playback, how);
      draw();
    },
    step: (at, mayOpen) => {
      if (steps[at]) choose.event(steps[at].event, { step: at, mayOpen });
    },
    next: (by) => {
      player.pause();
      const near = by > 0 ? steps.findIndex(({ event }) => event > chosen.event) : steps.findLastIndex(({ event }) => event < chosen.event + (chosen.after ?? 0));
      choose.step(chosen.step < 0 ? near : chosen.step + by);
    },
    matches: (find) => change({ find, follow: undefined }),
    // The next one of these events.
    among: (events, by) => choose.event((by > 0 ? events.find(({ number }) => number > chosen.event) : events.findLast(({ number }) => number < chosen.event))?.number),
  };
  showLabLook(run);
  const showStory = storyOf(run, choose);
  const showEvents = eventsOf(run, choose);
  const showWhatIf = whatIfOf(run);
  const showFollowed = followMenuOf(run, (first) => follow(first));
  const chooseAgain = (mayOpen = false) => choose.event(chosen.event, { ...chosen, mayOpen });
  // The selection that a link leads to. A link changes only the parts that its target names, but a new place ends all that
  // belongs to the old one. A row brings its own event along.
  const withTarget = (given) => {
    const target = "row" in given ? { event: eventOfRow(run, code.rows[given.row])?.number, ...given } : given;
    const step = steps.findIndex(({ event }) => event === target.event);
    const fresh = { step, after: undefined, row: undefined, message: undefined, value: undefined, runs: undefined };
    return { ...chosen, ...("event" in target && fresh), ...target };
  };
  const select = ({ follow: first, ...target }) => {
    player.pause();
    if (first) return change({ follow: first, find: undefined });
    Object.assign(chosen, withTarget(target));
    if (chosen.entry === undefined) chosen.group = undefined;
    chooseAgain("event" in target || "row" in target);
  };
  const link = linkerOf({ select, addressOf: ({ follow = view.follow, ...target }) => addressOf(withTarget(target), { ...view, follow }, playback) });
  const inspector = inspectorOf();
  const editor = code && editorOf(run, code, (target, isStep) => as(isStep ? "step" : "jump", () => select(target)));
  const logs = logPanelOf(run, (entry, group) => select({ entry, group }));
  const player = playerOf(run, playback, {
    choose: ({ event, ...rest }) => as("step", () => choose.event(event, { ...rest, mayOpen: false })),
    saveSettings: () => writeAddress(chosen, view, playback, "stay"),
    starts: inspector.clear,
    drawLogs: (state, look) => logs.draw(state, { ...look, entry: chosen.entry }),
  });
  document.getElementById("play").hidden = !canPlay(run);
  const switchView = () => {
    layOut({ ...view, play: !view.play, diagram: Boolean(code) });
    chooseAgain(chosen.step >= 0);
    document.getElementById(view.play ? "go" : "scroll").focus();
  };

  // The chosen event stays in view if it was; if not, the event in the middle of the window does.
  const change = (settings) => {
    player.pause();
    const middle = run.eventOf(axis.eventAt(scroll.scrollTop + scroll.clientHeight / 2));
    const y = middle && axis.heightOf(run.eventOf(chosen.event)) - scroll.scrollTop;
    layOut({ ...view, ...settings });
    chooseAgain();
    if (y < 0 || y > scroll.clientHeight) scroll.scrollTop = axis.heightOf(middle) - scroll.clientHeight / 2;
    else if (middle && drawn.columns) scroll.scrollTop = axis.heightOf(run.eventOf(chosen.event)) - y;
  };
  const scrollSideways = (first, last, room = 0) => {
    const right = geometry.leftOf(last) + Math.max(geometry.widthOf(last), room);
    scroll.scrollLeft = Math.min(geometry.leftOf(first), Math.max(scroll.scrollLeft, right - scroll.clientWidth));
  };
  // Closes these parties if any of them is open, and otherwise opens them.
  const toggle = (parties) => {
    const names = parties.map(({ name }) => name);
    const others = view.open.filter((name) => !names.includes(name));
    if (names.includes(revealed)) revealed = undefined;
    change({ open: others.length < view.open.length ? others : [...others, ...names] });
    const isFirst = ({ party }) => party === parties[0];
    if (parties.length === 1) scrollSideways(drawn.columns.findIndex(isFirst), drawn.columns.findLastIndex(isFirst));
  };
  // The party of the chosen event, or else all groups.
  const toggleChosen = () => {
    const party = run.eventOf(chosen.event) && partyAt(run, run.eventOf(chosen.event));
    toggle(party?.canClose ? [party] : partiesOf(run).filter(({ group, canClose }) => group && canClose));
  };
  // Follows a thing from its first event, or follows none.
  const follow = (first) => {
    if (!first) return change({ follow: undefined, find: undefined });
    player.pause();
    layOut({ ...view, follow: first, find: undefined });
    choose.event(first);
    scroll.scrollTop = axis.heightOf(run.eventOf(first)) - 70;
  };
  const followNext = (by) => {
    const all = [...followablesOf(run).keys()];
    const at = all.indexOf(view.follow);
    if (all.length > 0) follow(all.at(at < 0 ? Math.min(0, by) : (at + by) % all.length));
  };
  // In a narrow window, only one of the diagram and the code is shown.
  const showPane = (diagram) => {
    change({ diagram });
    document.getElementById(!diagram ? "source" : view.play ? "go" : "scroll").focus({ preventScroll: true });
  };
  const zoom = (by) => change({ zoom: ZOOMS[ZOOMS.indexOf(view.zoom) + by] ?? view.zoom });
  const marks = () => drawn.marks.map(({ event }) => event);
  const messages = () => drawn.messages.map(({ sent }) => sent);
  const keys = {
    n: () => choose.next(1), p: () => choose.next(-1),
    ArrowDown: () => choose.among(marks(), 1), ArrowUp: () => choose.among(marks(), -1),
    ArrowRight: () => choose.among(messages(), 1), ArrowLeft: () => choose.among(messages(), -1),
    PageDown: () => scroll.scrollBy(0, scroll.clientHeight * 0.9), PageUp: () => scroll.scrollBy(0, scroll.clientHeight * -0.9),
    Home: () => choose.event(run.events[0]?.number), End: () => choose.event(run.events.at(-1)?.number),
    "/": () => showEvents(chosen.event), e: () => showEvents(chosen.event), i: () => showWhatIf(run.eventOf(chosen.event)),
    "+": () => zoom(1), "=": () => zoom(1), "-": () => zoom(-1),
    t: () => change({ notes: !view.notes }), h: () => change({ heartbeats: !view.heartbeats }), w: () => change({ wide: !view.wide }),
    c: () => followNext(1), C: () => followNext(-1), "?": () => openDialog("help"),
    ...(run.hasNamedGroups && { g: toggleChosen }),
    ...(labOf(run).chart && { b: () => change({ chart: !view.chart }) }),
    d: () => document.getElementById("inspector").focus(), l: () => {
      document.getElementById("entry").focus();
      document.getElementById("entry").select();
    },
    ...(code && {
      x: () => showPane(!view.diagram),
      f: () => {
        showPane(false);
        document.getElementById("code-search").select();
      },
    }),
    Escape: () => {
      document.getElementById(code && !view.diagram ? "source" : view.play ? "go" : "scroll").focus({ preventScroll: true });
      if (chosen.entry || chosen.value || chosen.runs) select({ entry: undefined, value: undefined, runs: undefined });
      else if (drawn.followed) follow(undefined);
    },
    ...(canPlay(run) && { v: switchView }),
  };
  // These keys start from the chosen event, so the player first has to choose the event that it has reached.
  const press = (key) => {
    player.pause();
    keys[key]();
  };

  const selectRow = (row, event, parts) => select({ row, ...(run.eventOf(event) && { event }), ...parts });
  // Where a page opens unless its address says otherwise. A long run that passes opens where the page has all of it.
  const open = (mayOpen) => {
    const whole = run.header.whole_from ?? 0;
    const step = run.header.verdict === "fail" ? steps.length - 1 : steps.findIndex(({ event }) => event >= whole);
    if (code?.start) selectRow(code.start.number, steps.findLast(({ event }) => code.rowAt({ number: event })?.turn === code.start.turn)?.event);
    // A damaged file may lack the events of the last steps.
    else if (run.eventOf(steps[step]?.event)) choose.step(step, mayOpen);
    else chooseAgain();
  };
  const fromAddress = (address) => as("stay", () => {
    const { step, event, row, after, message, parts, named, namesOpen, ...given } = readAddress(run, address);
    Object.assign(chosen, parts);
    Object.assign(playback, given.playback);
    layOut(given.view);
    revealed = undefined;
    if (code?.rows[row]) return selectRow(row, steps[step]?.event ?? event, parts);
    if (steps[step]) choose.event(steps[step].event, { ...parts, step, mayOpen: !namesOpen });
    else if (run.eventOf(event)) choose.event(event, { ...parts, ...(after !== undefined && { step: -1 }), mayOpen: !namesOpen, after, message });
    else if (view.follow) return follow(view.follow);
    else open(!namesOpen);
    const isFound = row === undefined && (steps[step] || run.eventOf(event));
    if (named && !isFound) showNotice(`This page does not have "${named}", which its address names, so it shows another place.`);
  });
  const eventUnder = ({ target }) => Number(target.closest("[data-event]")?.dataset.event ?? 0);
  // The pointer only previews an event; a click chooses it.
  let previewed = 0;
  const preview = (number, words) => {
    if (view.play || (words ?? number) === previewed) return;
    previewed = words ?? number;
    if (number) show(number, true);
    else show(chosen.event);
    showTip(words ?? (run.eventOf(number) ? aboutEvent(run, run.eventOf(number)) : ""));
  };
  // A strip of a lab's chart has words, and is no event.
  const wordsUnder = ({ target }) => target.closest("[data-about]")?.dataset.about;
  scroll.addEventListener("pointermove", (event) => preview(eventUnder(event), wordsUnder(event)));
  scroll.addEventListener("pointerleave", () => preview(0));
  scroll.addEventListener("scroll", () => draw());
  scroll.addEventListener("click", (event) => {
    if (event.detail > 1) return showEvents(chosen.event);
    const clicked = run.eventOf(eventUnder(event));
    // The ends of a call and the shapes of a lab's chart stand for a whole life.
    const thing = clicked && (callAt(run, clicked) || event.target.closest(".of-chart")) && followableAt(run, clicked);
    choose.event(clicked?.number ?? axis.eventAt(event.clientY - scroll.getBoundingClientRect().top + scroll.scrollTop), { mayOpen: false });
    if (thing && thing.first.number !== view.follow) as("stay", () => change({ follow: thing.first.number, find: undefined }));
  });
  for (const button of document.querySelectorAll("[data-key]")) {
    button.title = `${button.title} (key ${button.dataset.key})`;
    button.addEventListener("click", () => press(button.dataset.key));
  }
  addEventListener("resize", () => {
    player.pause();
    fitPanes();
    measure();
    chooseAgain();
    draw(true);
  });
  // On paper the whole run is in view, as wide as `main` is there.
  const PRINTED = 700;
  addEventListener("beforeprint", () => {
    player.pause();
    measure(PRINTED, true);
    if (run.eventOf(chosen.event)) drawServers(chosen.event);
    picture.draw(0, geometry, axis.height, chosen);
  });
  addEventListener("afterprint", () => {
    measure();
    chooseAgain();
  });
  // By the time of this event, a resize may have written the previous address again.
  addEventListener("hashchange", ({ newURL }) => fromAddress(newURL));
  listenForKeys((key, step) => {
    if (editor && step) return () => editor.move(step);
    if (view.play && player.keys[key]) return player.keys[key];
    return keys[key] && (() => as(/^(Arrow|[np]$)/.test(key) ? "step" : "jump", () => press(key)));
  });
  fromAddress(location.href);
  if (code && !view.diagram) document.getElementById("source").focus({ preventScroll: true });
};
