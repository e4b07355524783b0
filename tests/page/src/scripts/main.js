// Joins the parts: one chosen event, which the story, the picture and the states follow, and which the address names.

const start = () => {
  const run = readRun(JSON.parse(document.getElementById("run").textContent));
  const scroll = document.getElementById("scroll");
  const { steps } = run.header.story;
  const stateAt = foldRun(run);
  const chosen = { event: run.events.at(-1)?.number ?? 0, step: -1 };
  // These depend on the settings in `view`.
  let view, drawn, axis, picture, drawStates, drawOverview;

  const layOut = (wanted) => {
    if (JSON.stringify(wanted) === JSON.stringify(view)) return;
    view = wanted;
    document.body.classList.toggle("wide", view.wide);
    for (const name of SWITCHES) document.getElementById(name).ariaPressed = view[name];
    drawn = drawnOf(run, view);
    const colour = coloursOf(drawn);
    drawStates = statesOf(run, drawn, stateAt, colour);
    axis = axisOf(run, drawn, scroll.clientHeight, view.zoom);
    picture = pictureOf(run, drawn, axis, colour);
    drawOverview = overviewOf(run, drawn, axis, colour, (y) => {
      scroll.scrollTop = y - scroll.clientHeight / 2;
    });
    document.getElementById("paper").style.height = `${axis.height}px`;
    draw(true);
  };

  let isAsked = false;
  const draw = (isResized = false) => {
    if (isResized) drawOverview(scroll.scrollTop, scroll.clientHeight, true);
    if (isAsked) return;
    isAsked = true;
    requestAnimationFrame(() => {
      isAsked = false;
      const { scrollTop, clientWidth, clientHeight } = scroll;
      drawOverview(scrollTop, clientHeight, false);
      picture.draw(scrollTop, clientWidth, clientHeight, chosen);
    });
  };

  // The states at an event and the line about it; and its causes, unless it is a step, which the story explains.
  const show = (number, withCauses = chosen.step < 0) => {
    const event = run.eventOf(number);
    if (!event) return;
    drawStates(run.placeOf(number), scroll.clientWidth);
    document.getElementById("about").textContent = aboutEvent(run, drawn, event);
    picture.trace(withCauses ? chainOf(run, event) : new Set());
  };

  const choose = {
    event: (number, step = steps.findIndex((other) => other.event === number)) => {
      const event = run.eventOf(number);
      if (!event) return;
      Object.assign(chosen, { event: number, step });
      show(number);
      showStory(chosen);
      const y = axis.heightOf(event);
      if (y < scroll.scrollTop + 60 || y > scroll.scrollTop + scroll.clientHeight - 60) scroll.scrollTop = y - scroll.clientHeight * 0.7;
      writeAddress(chosen, view);
      draw();
    },
    step: (at) => steps[at] && choose.event(steps[at].event, at),
    next: (by) => {
      const near = by > 0 ? steps.findIndex(({ event }) => event > chosen.event) : steps.findLastIndex(({ event }) => event < chosen.event);
      choose.step(chosen.step < 0 ? near : chosen.step + by);
    },
    // The next one of these events.
    among: (events, by) => choose.event((by > 0 ? events.find(({ number }) => number > chosen.event) : events.findLast(({ number }) => number < chosen.event))?.number),
  };
  const showStory = storyOf(run, choose);
  showSource(run.header);
  const showEvents = eventsOf(run, choose);
  const showWhatIf = whatIfOf(run);

  // The chosen event stays in view if it was; if not, the event in the middle of the window does.
  const change = (settings) => {
    const middle = run.eventOf(axis.eventAt(scroll.scrollTop + scroll.clientHeight / 2));
    const y = middle && axis.heightOf(run.eventOf(chosen.event)) - scroll.scrollTop;
    layOut({ ...view, ...settings });
    choose.event(chosen.event, chosen.step);
    if (y < 0 || y > scroll.clientHeight) scroll.scrollTop = axis.heightOf(middle) - scroll.clientHeight / 2;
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
  };

  const fromAddress = () => {
    const given = readAddress();
    layOut(given.view);
    if (steps[given.step]) choose.step(given.step);
    else if (run.eventOf(given.event)) choose.event(given.event);
    else {
      // A damaged file may lack the events of the last steps.
      const step = run.header.verdict === "fail" ? steps.length - 1 : 0;
      if (run.eventOf(steps[step]?.event)) choose.step(step);
      else choose.event(chosen.event);
    }
  };
  const eventUnder = ({ target }) => Number(target.closest("[data-event]")?.dataset.event ?? 0);
  // The pointer only previews an event; a click chooses it.
  let previewed = 0;
  const preview = (number) => {
    if (number === previewed) return;
    previewed = number;
    if (number) show(number, true);
    else show(chosen.event);
  };
  scroll.addEventListener("pointermove", (event) => preview(eventUnder(event)));
  scroll.addEventListener("pointerleave", () => preview(0));
  scroll.addEventListener("scroll", () => draw());
  scroll.addEventListener("click", (event) => {
    if (event.detail > 1) showEvents(chosen.event);
    else choose.event(eventUnder(event) || axis.eventAt(event.clientY - scroll.getBoundingClientRect().top + scroll.scrollTop));
  });
  for (const button of document.querySelectorAll("[data-key]")) {
    button.title = `${button.title} (key ${button.dataset.key})`;
    button.addEventListener("click", keys[button.dataset.key]);
  }
  addEventListener("resize", () => {
    choose.event(chosen.event, chosen.step);
    draw(true);
  });
  // On paper the whole run is in view, as wide as `main` is there.
  const PRINTED = 700;
  addEventListener("beforeprint", () => {
    if (run.eventOf(chosen.event)) drawStates(run.placeOf(chosen.event), PRINTED);
    picture.draw(0, PRINTED, axis.height, chosen);
  });
  addEventListener("afterprint", () => choose.event(chosen.event, chosen.step));
  addEventListener("hashchange", fromAddress);
  addEventListener("keydown", (event) => {
    if (!keys[event.key] || document.querySelector("dialog[open]") || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    keys[event.key]();
  });
  fromAddress();
};

start();
