// Joins the parts: one chosen event, which the story, the picture, the states, the inspector and the player
// follow, and which the address names. `page.html` calls `start` after the labs' scripts.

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
  // False while the selection comes from the address or from a key that is held down. Back skips those.
  let isDeliberate = true;

  const measure = (width = scroll.clientWidth, isOnPaper = false) => {
    geometry = geometryOf(run, drawn, width, isOnPaper);
    logs.measure(isOnPaper ? width : undefined);
    document.getElementById("paper").style.minWidth = geometry.width > width ? `${geometry.width}px` : "";
    if (drawn.columns) showBands(run, drawn, geometry, toggle);
  };

  const layOut = (wanted) => {
    if (JSON.stringify(wanted) === JSON.stringify(view)) return;
    view = wanted;
    document.body.classList.toggle("wide", view.wide);
    document.body.classList.toggle("play", view.play);
    for (const name of SWITCHES) document.getElementById(name).ariaPressed = view[name];
    drawn = drawnOf(run, view);
    colour = coloursOf(drawn);
    logs.setGroups(serverGroupsOf(run).filter(({ name }) => view.play || !drawn.columns?.some(({ party, isClosed }) => isClosed && party.name === name)));
    drawStates = statesOf(run, drawn, stateAt, colour);
    axis = axisOf(run, drawn, scroll.clientHeight, view.zoom);
    picture = pictureOf(run, drawn, axis, colour);
    drawOverview = overviewOf(run, drawn, axis, colour, (y) => {
      scroll.scrollTop = y - scroll.clientHeight / 2;
    });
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
      picture.draw(scrollTop, geometry, clientHeight, chosen);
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
    event: (number, step = steps.findIndex((other) => other.event === number), mayOpen = true, after = undefined, row = undefined) => {
      const event = run.eventOf(number);
      if (!event) return;
      player.cancel();
      if (mayOpen && drawn.columns) reveal(event, step >= 0);
      const turn = code?.rows[row]?.turn;
      const isOfOtherTurn = turn !== undefined && code.rowAt(event)?.turn !== turn;
      Object.assign(chosen, { event: number, step, after, row, rowNode: turn?.node ?? undefined, isOfOtherTurn });
      const state = view.play && after !== undefined ? stateAt(run.placeOf(number)) : stateAfter(number);
      inspector.show({ code, chosen, event, state, drawn, groups: logs.groups() });
      show(number);
      showStory(chosen);
      showCall(drawn.followed);
      const column = drawn.columnOf(chosen.rowNode ?? serverOf(event, run.columns) ?? event.node ?? undefined);
      if (mayOpen && column !== undefined) scrollSideways(column, column);
      const y = axis.heightOf(event);
      if (y < scroll.scrollTop + 60 || y > scroll.scrollTop + scroll.clientHeight - 60) scroll.scrollTop = y - scroll.clientHeight * 0.7;
      writeAddress(chosen, view, playback, isDeliberate);
      draw();
    },
    step: (at, mayOpen) => {
      if (steps[at]) choose.event(steps[at].event, at, mayOpen);
    },
    next: (by) => {
      player.pause();
      const near = by > 0 ? steps.findIndex(({ event }) => event > chosen.event) : steps.findLastIndex(({ event }) => event < chosen.event + (chosen.after ?? 0));
      choose.step(chosen.step < 0 ? near : chosen.step + by);
    },
    // The next one of these events.
    among: (events, by) => choose.event((by > 0 ? events.find(({ number }) => number > chosen.event) : events.findLast(({ number }) => number < chosen.event))?.number),
  };
  showLabLook(run);
  const showStory = storyOf(run, choose, code);
  const showEvents = eventsOf(run, choose);
  const showWhatIf = whatIfOf(run);
  const showCall = callPanelOf(run, (call) => follow(call));
  const chooseAgain = () => choose.event(chosen.event, chosen.step, false, chosen.after, chosen.row);
  // The selection that a link of the inspector leads to. A link changes only the parts that its target names.
  // A row brings its own event along.
  const withTarget = (given) => {
    const target = "row" in given ? { event: eventOfRow(run, code.rows[given.row])?.number, ...given } : given;
    const step = steps.findIndex(({ event }) => event === target.event);
    return { ...chosen, ...("event" in target && { step, after: undefined, row: undefined }), ...target };
  };
  const select = (target) => {
    player.pause();
    Object.assign(chosen, withTarget(target));
    choose.event(chosen.event, chosen.step, "event" in target || "row" in target, chosen.after, chosen.row);
  };
  const inspector = inspectorOf(run, { select, addressOf: (target) => addressOf(withTarget(target), view, playback) });
  const logs = logPanelOf(run, (entry) => select({ entry }));
  const player = playerOf(run, playback, {
    choose: ({ event, step, after }) => choose.event(event, step, false, after),
    saveSettings: () => writeAddress(chosen, view, playback, false),
    starts: inspector.clear,
    drawLogs: (state, look) => logs.draw(state, { ...look, entry: chosen.entry }),
  });
  document.getElementById("play").hidden = !canPlay(run);
  const switchView = () => {
    layOut({ ...view, play: !view.play });
    choose.event(chosen.event, chosen.step, chosen.step >= 0, chosen.after, chosen.row);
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
  const scrollSideways = (first, last) => {
    const right = geometry.leftOf(last) + geometry.widthOf(last);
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
  // Follows a call from its begin, or follows none.
  const follow = (call) => {
    change({ call: call?.invoke.number });
    if (!call) return;
    choose.event(call.invoke.number);
    scroll.scrollTop = axis.heightOf(call.invoke) - 70;
  };
  const followNext = (by) => {
    const calls = notableCallsOf(run);
    const at = calls.indexOf(drawn.followed);
    if (calls.length > 0) follow(calls.at(at < 0 ? Math.min(0, by) : (at + by) % calls.length));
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
    ...(run.hasNamedGroups && { g: toggleChosen, c: () => followNext(1), C: () => followNext(-1) }),
    d: () => document.getElementById("inspector").focus(), l: () => {
      document.getElementById("entry").focus();
      document.getElementById("entry").select();
    },
    ...(code && { x: () => (document.getElementById("code-rows") ?? document.getElementById("inspector")).focus() }),
    Escape: () => {
      document.getElementById(view.play ? "go" : "scroll").focus();
      if (chosen.entry) select({ entry: undefined });
      else if (drawn.followed) follow(undefined);
    },
    ...(canPlay(run) && { v: switchView }),
  };
  // These keys start from the chosen event, so the player first has to choose the event that it has reached.
  const press = (key) => {
    player.pause();
    keys[key]();
  };

  const selectRow = (row, event) => select({ row, ...(run.eventOf(event) && { event }) });
  const fromAddress = (address) => {
    const given = readAddress(run, address);
    isDeliberate = false;
    chosen.entry = given.entry;
    Object.assign(playback, given.playback);
    layOut(given.view);
    revealed = undefined;
    if (code?.rows[given.row]) selectRow(given.row, steps[given.step]?.event ?? given.event);
    else if (steps[given.step]) choose.step(given.step, !given.namesOpen);
    else if (run.eventOf(given.event)) choose.event(given.event, given.after === undefined ? undefined : -1, !given.namesOpen, given.after);
    else if (drawn.followed) follow(drawn.followed);
    else if (code?.start) selectRow(code.start.number, steps.findLast(({ event }) => code.rowAt({ number: event })?.turn === code.start.turn)?.event);
    else {
      // A damaged file may lack the events of the last steps.
      const step = run.header.verdict === "fail" ? steps.length - 1 : 0;
      if (run.eventOf(steps[step]?.event)) choose.step(step, !given.namesOpen);
      else chooseAgain();
    }
    isDeliberate = true;
  };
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
    const call = callAt(run, run.eventOf(eventUnder(event)));
    choose.event(eventUnder(event) || axis.eventAt(event.clientY - scroll.getBoundingClientRect().top + scroll.scrollTop), undefined, false);
    if (call && call !== drawn.followed) change({ call: call.invoke.number });
  });
  for (const button of document.querySelectorAll("[data-key]")) {
    button.title = `${button.title} (key ${button.dataset.key})`;
    button.addEventListener("click", () => press(button.dataset.key));
  }
  addEventListener("resize", () => {
    player.pause();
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
  addEventListener("keydown", (event) => {
    // A field or a panel that has the focus keeps the keys that move or scroll it, and the space bar still presses a button.
    if (event.target.matches("input, select, [tabindex='0']:not(#scroll, button), #inspector *") && /^(Arrow|Page|Home|End)/.test(event.key)) return;
    if (event.target.matches("#entry, #turn-time, #turn-server") && event.key !== "Escape") return;
    if (event.key === " " && event.target.closest("button, select, summary, #stopping")) return;
    const ofPlayer = view.play && player.keys[event.key];
    // Many keyboards need AltGr or Option for a bracket.
    const isShortcut = event.metaKey || ((event.ctrlKey || event.altKey) && !(event.altKey && "[]".includes(event.key)));
    if (!(ofPlayer || keys[event.key]) || document.querySelector("dialog[open]") || isShortcut) return;
    event.preventDefault();
    isDeliberate = !event.repeat;
    showTip("");
    if (ofPlayer) ofPlayer();
    else press(event.key);
    isDeliberate = true;
  });
  fromAddress(location.href);
};
