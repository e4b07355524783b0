// The picture: SVG of what is in view.

// Terms that had a leader, in order: neighbours differ in colour. One that nobody has won differs from those beside it.
const coloursOf = (drawn) => {
  const termsOf = (look) => [...new Set(drawn.bars.filter((bar) => bar.look === look).map((bar) => bar.term))].sort((a, b) => a - b);
  const won = termsOf("leader");
  const place = new Map(won.map((term, at) => [term, at]));
  for (const term of termsOf("candidate")) {
    if (!place.has(term)) place.set(term, won.filter((other) => other < term).length + 2 + (term % 3));
  }
  return (term) => (place.has(term) ? `var(--t${place.get(term) % 6})` : "var(--t-)");
};

// A label that has no room in its column may use this many characters of the next one.
const SPILLING_MAX = 18;

// An arrow of less than this width is shorter than most labels.
const SHORT_ARROW = 80;

// The first of some forms of a text that has room. If none has, the last one loses its end.
const fitting = (forms, room) => forms.map(plain).find((form) => form.length <= room) ?? clipped(plain(forms.at(-1)), room);

// Words on the right of a lifeline, where `room` characters fit. If they are too long for that, they are shown only while
// they cover nothing, and may move to the spot `opposite` on the left, where `opposite.room` characters fit.
const sideLabel = (className, forms, room, spot, opposite) => {
  const words = fitting(forms, Math.max(room, 0));
  const spill = Math.max(SPILLING_MAX, opposite?.room ?? 0);
  if (forms.some((form) => plain(form) === words) || room >= spill) return svg("text", { ...spot, class: className }, words);
  const spots = [{ ...spot, before: 0 }, ...(opposite ? [{ x: opposite.x, y: spot.y, before: 1 }] : [])];
  return arrowLabel(className, fitting(forms.slice(-1), spill), { rank: 1, spots, isNeeded: true });
};

// Things by how far down they are, so that each frame looks only at those in view. `placeOf` says from where to where.
const BAND = 400;

const bandsOf = (things, placeOf) => {
  const bands = new Map();
  for (const thing of things) {
    const [from, to] = placeOf(thing);
    for (let band = Math.floor(from / BAND); band <= Math.floor(to / BAND); band += 1) {
      if (!bands.has(band)) bands.set(band, []);
      bands.get(band).push(thing);
    }
  }
  return (from, to) => {
    const found = new Set();
    for (let band = Math.floor(from / BAND); band <= Math.floor(to / BAND); band += 1) {
      for (const thing of bands.get(band) ?? []) found.add(thing);
    }
    return found;
  };
};

// Of the notes that would cover each other, the last one.
const notesOf = (drawn, axis) => new Map(drawn.notes.map((note) => [`${note.column} ${Math.floor(axis.heightOf(note.event) / 6)}`, note])).values();

const pictureOf = (run, drawn, axis, colour) => {
  const target = document.getElementById("picture");
  const servers = run.columns;
  const steps = run.header.story.steps;
  const stepOf = new Map(steps.map((step, at) => [step.event, at]));
  const endOf = (bar) => (bar.to ? axis.heightOf(bar.to) : axis.end - 16);

  const point = (event) => [axis.heightOf(event), axis.heightOf(event)];
  // A step that is no node's, such as a partition, has its pin among the times.
  const inGutter = steps.map((step) => run.eventOf(step.event)).filter((event) => event && pinColumnOf(drawn, event) === undefined).map(axis.heightOf);
  const { strips = [], signs = [] } = labOf(run).chart?.layers({ left: GUTTER, heightOf: axis.heightOf, end: axis.end }, drawn.followed?.call?.lab) ?? {};
  const messagesInView = bandsOf(drawn.messages, ({ sent, arrived }) => [axis.heightOf(sent), axis.heightOf(arrived.at(-1) ?? sent) + 10]);
  const inView = {
    strips: bandsOf(strips, ({ from, to }) => [from, to]),
    signs: bandsOf(signs, ({ from, to }) => [from, to]),
    cuts: bandsOf(drawn.cuts, (cut) => [axis.heightOf(cut.from), cut.to ? axis.heightOf(cut.to) : axis.end]),
    ticks: bandsOf(axis.ticks.filter((tick) => !inGutter.some((y) => Math.abs(y - tick.y) < 17)), (tick) => [tick.y, tick.y]),
    bars: bandsOf(drawn.bars, (bar) => [axis.heightOf(bar.from), endOf(bar)]),
    messages: messagesInView,
    sayings: messagesInView,
    crosses: bandsOf(drawn.messages.filter(({ arrived }) => arrived.length === 0), ({ sent }) => point(sent)),
    beats: bandsOf(drawn.beats, (beat) => point(beat.event)),
    // A warning about a thread of the test has no column.
    marks: bandsOf(drawn.marks.filter((mark) => mark.column !== undefined), (mark) => point(mark.event)),
    notes: bandsOf(notesOf(drawn, axis), (note) => point(note.event)),
  };

  // One pattern for each colour.
  const defs = svg("defs", {});
  const hatches = new Map();
  const hatched = (fill, width) => {
    if (!hatches.has(fill)) {
      hatches.set(fill, `hatch${hatches.size}`);
      const pattern = svg("pattern", { id: hatches.get(fill), width: 5, height: 5, patternUnits: "userSpaceOnUse" });
      pattern.append(svg("path", { d: "M-1 1L1 -1M0 5L5 0M4 6L6 4", stroke: fill, "stroke-width": width }));
      defs.append(pattern);
    }
    return `url(#${hatches.get(fill)})`;
  };

  const drawBar = (add, x, room, bar) => {
    // A closed group nearly always has a leader, and the labels of many messages cross its column.
    const width = { leader: bar.tint ? 8 : 18, candidate: 14, follower: 4, down: 8, paused: 8, call: 14 }[bar.look];
    const from = axis.heightOf(bar.from);
    const shape = { x: x - width / 2, y: from, width, height: Math.max(2, endOf(bar) - from), class: "period" };
    if (bar.slot !== undefined) {
      const d = `M${x + 14 + bar.slot * Math.min(room - 36, 130)} ${from}v${shape.height}`;
      add("path", { class: bar.isNotable ? "period thin notable" : "period thin", d });
      return add("path", { class: "reach", d });
    }
    if (bar.lane !== undefined) {
      const d = `M${x + bar.lane} ${from}v${shape.height}`;
      add("path", { class: "thin", d });
      return add("path", { class: "reach", d });
    }
    if (bar.look === "call") return add("rect", { ...shape, class: bar.isNotable ? "period call notable" : "period call" });
    if (bar.tint && bar.look === "leader") return add("rect", { ...shape, fill: bar.tint, stroke: "var(--muted)" });
    const fill = bar.look === "down" || bar.tint ? "var(--muted)" : colour(bar.term);
    if (bar.look === "paused") return add("rect", { ...shape, fill: "none", stroke: fill, "stroke-dasharray": "3 2", class: "period paused" });
    if (bar.look === "candidate") return add("rect", { ...shape, fill: hatched(fill, 1.8), stroke: fill });
    return add("rect", { ...shape, fill: bar.look === "down" ? hatched(fill, 1) : fill });
  };

  // In a storm, words about each arrival would hide the lines. The first zoom shows all of them.
  const isNotable = ({ sent, arrived }, event) => [sent, ...arrived].some(({ number }) => stepOf.has(number)) || event !== arrived[0] || event.at - sent.at >= SLOW;

  const directionOf = ({ from, to }) => (drawn.columnOf(to) > drawn.columnOf(from) ? 1 : -1);

  // Where the arrow of a message that never arrives ends.
  const stubOf = (columnX, { sent }) => ({
    cx: columnX(drawn.columnOf(sent.from)) + (drawn.laneOf(sent.from) ?? 10 * directionOf(sent)) + 28 * directionOf(sent),
    cy: axis.heightOf(sent) + 9,
  });

  // Where a message leaves its sender, and where each copy of it arrives.
  const lineOf = (columnX, { sent, arrived }) => {
    const towards = directionOf(sent);
    const xOf = (node, side) => columnX(drawn.columnOf(node)) + (drawn.laneOf(node) ?? 10 * side);
    const heads = arrived.map((event) => ({ event, endX: xOf(sent.to, -towards), endY: axis.heightOf(event) }));
    return { towards, x: xOf(sent.from, towards), y: axis.heightOf(sent), heads };
  };

  const drawMessage = (add, columnX, message, isChosen) => {
    const { sent, arrived, losses: [lost] } = message;
    const { towards, x, y, heads } = lineOf(columnX, message);
    const style = `--c:${sent.is_repetition ? "var(--red)" : colour(sent.term ?? 0)}`;
    const isStep = [sent, ...arrived].some((event) => stepOf.has(event.number));
    const names = `message${isChosen ? " chosen" : ""}${isStep ? " step" : ""}${sent.is_repetition ? " repeated" : ""}${sent.leg === "reply" ? " reply" : ""}${sent.method === "RequestVote" ? " vote" : ""}`;
    for (const { endX, endY } of heads) {
      arrowLines.set(add("path", { class: names, style, d: `M${x} ${y}L${endX} ${endY}` }), [{ x, y }, { x: endX, y: endY }]);
      add("path", { class: "reach", d: `M${x} ${y}L${endX} ${endY}` });
      const slope = Math.atan2(endY - y, endX - x);
      const corner = (turn) => `${endX - 8 * Math.cos(slope + turn)} ${endY - 8 * Math.sin(slope + turn)}`;
      add("path", { class: "arrow", style, d: `M${endX} ${endY}L${corner(0.42)}L${corner(-0.42)}Z` });
    }
    if (arrived.length > 0) return;
    const { cx: endX, cy: endY } = stubOf(columnX, message);
    add("path", { class: `${names} lost`, d: `M${x} ${y}L${endX} ${endY}` });
    add("path", { class: "reach", d: `M${x} ${y}L${endX + 5 * towards} ${endY}` });
    const cross = `M${endX - 4} ${endY - 4}l8 8m0 -8l-8 8`;
    const tip = `M${endX} ${endY}l${-7 * towards} -6m${7 * towards} 6l${-8 * towards} 2`;
    add("path", { class: "message lost cross", "stroke-dasharray": "none", d: lost ? cross : tip });
  };

  // What a message says. A request is named after its call if that name fits into `room` pixels, unless the request is only
  // one of that call's phases.
  const wordsOfMessage = ({ sent, words }, room) => {
    if (words !== undefined) return words;
    if (sent.leg === "reply" && !sent.label && sent.says) return clipped(sent.says);
    const operation = !drawn.columns && sent.leg === "request" && operationAt(run, sent);
    const isWholeCall = operation && operation.rpcs.at(-1).request.sent.method === sent.method && !activeClientsOf(run).has(sent.from);
    const name = isWholeCall && clipped(operationName(run, operation.invoke), 34);
    return name && name.length * 6.6 + 6 < room ? name : sayingOf(sent);
  };

  const drawSayings = (add, columnX, message, isChosen) => {
    const { sent, arrived, losses: [lost] } = message;
    const { towards, x, y, heads } = lineOf(columnX, message);
    // Named groups choose their own words.
    const isWordy = isChosen || axis.stretch > 1.5 || message.hasWords || (!drawn.columns && sent.leg === "request");
    const saying = wordsOfMessage(message, isChosen ? Infinity : Math.abs(columnX(drawn.columnOf(sent.to)) - x) - 10);
    const rankOf = (fate) => (isChosen ? 0 : message.hasWords ? 1 : fate ? 2 : sent.leg === "request" ? 3 : 4);
    const className = isChosen ? "saying selected" : "saying";
    for (const { event, endX, endY } of heads) {
      const fate = isChosen || axis.stretch > 1.5 || isNotable(message, event) ? fateOf(message, event) : "";
      const words = [(isWordy || (fate && message.words)) && saying, fate].filter(Boolean).join(", ");
      const rank = rankOf(fate);
      // Between two parties, the label is halfway.
      const share = labelShare(message.words ? 1 : Math.abs(drawn.columnOf(sent.to) - drawn.columnOf(sent.from)), endY - y);
      const spotAt = (part) => ({ x: endX + (x - endX) * part, y: endY + (y - endY) * part - 5, before: 0.5 });
      const spots = (rank < 3 ? [share, 0.5, 0.3, 0.7, 0.15, 0.85] : [share]).map(spotAt);
      if (rank < 2) {
        spots.push(...spots.map((spot) => ({ ...spot, y: spot.y + 19 })));
        // A label that would hide its whole arrow, or that the bars leave no room for, stands on the right of the arrow.
        const beside = { x: Math.max(x, endX) + 32, y: (y + endY) / 2 + 4, before: 0 };
        if (message.words && Math.abs(endX - x) < SHORT_ARROW) spots.unshift(beside);
        else spots.push(beside);
      }
      if (words) add(arrowLabel(className, words, { rank, spots, isNeeded: rank < 3 }));
    }
    if (arrived.length > 0) return;
    const { cx: endX, cy: endY } = stubOf(columnX, message);
    const why = (isChosen || axis.stretch > 1.5) && lost?.why;
    const request = isWordy && sent.leg === "request" && !drawn.columns && `${saying}, to ${nameOf(run, sent.to)}`;
    const words = message.hasWords ? `${message.words}${lost ? ", lost" : ""}` : [request, why].filter(Boolean).join(", ");
    const rank = rankOf(why);
    const spots = (rank < 2 ? [4, 17, -9] : [4, 12]).map((below) => ({ x: endX + 9 * towards, y: endY + below, before: towards > 0 ? 0 : 1 }));
    if (words) add(arrowLabel(className, words, { rank, spots, isNeeded: rank < 3, avoidsArrows: rank > 1 }));
  };

  const diamond = (x, y) => svg("path", { class: "note", d: `M${x} ${y - 4}l4 4l-4 4l-4 -4Z` });

  const drawMark = (add, x, [roomBefore, width], mark, chosen) => {
    const y = axis.heightOf(mark.event);
    const at = mark.changes.map((event) => stepOf.get(event.number)).find((step) => step !== undefined);
    const isWrong = run.header.verdict === "fail" && at === steps.length - 1;
    const names = at === undefined ? "" : `${at === chosen.step ? " now" : ""}${isWrong ? " wrong" : ""}`;
    const isWarning = mark.event.kind === "warning";
    const shape = isWarning ? svg("path", { class: "warning", d: `M${x} ${y - 7}l7 12h-14Z` }) : mark.event.kind === "note" ? diamond(x - 14, y) : mark.term === null
      ? svg("circle", { class: "mark", cx: x + (mark.lane ?? 0), cy: y, r: mark.lane === undefined ? 4.5 : 3 })
      : svg("rect", { class: "mark stores", style: `--c:${colour(mark.term)}`, x: x - 5, y: y - 5, width: 10, height: 10 });
    if (at === undefined) add(shape);
    const letterWidth = names ? 8 : 7.3;
    const room = Math.floor((width - 34 - (mark.indent ?? 0)) / letterWidth);
    const opposite = roomBefore > 0 ? { x: x - 19, room: mark.isWide ? Math.floor(roomBefore / letterWidth) : 0 } : undefined;
    add(sideLabel(isWarning ? `${names} warning` : mark.isWide ? `${names} across` : names, mark.labels, room, { x: x + 20 + (mark.indent ?? 0), y: y + 4 }, opposite));
  };

  // A failure that lasts has a red line from its begin.
  const since = run.header.story.since_us;
  const sinceEvent = since === undefined || since === null ? undefined : run.events.find((event) => event.at >= since);

  // The step of a message is on its line, left of one of its columns, where no words stand; at its end if the line is so
  // steep that another part of it could be out of view.
  const STEEP = 160;
  const placeOfPin = (event, columnX, widthOf) => {
    const y = axis.heightOf(event);
    const message = event.kind === "deliver" && drawn.messages.find((other) => other.arrived.includes(event));
    const from = message ? axis.heightOf(message.sent) : y;
    if (message && y - from < STEEP) {
      const [start, end] = [columnX(drawn.columnOf(event.from)), columnX(drawn.columnOf(event.to))];
      const x = Math.max(start, end) - 0.3 * widthOf(drawn.columnOf(event.to));
      return [x, from + ((y - from) * (x - start)) / (end - start)];
    }
    const column = pinColumnOf(drawn, event);
    return [column === undefined ? GUTTER - 24 : columnX(column), y];
  };

  const drawPins = (add, columnX, widthOf, chosen) => {
    const taken = [];
    [...steps.entries()].reverse().forEach(([at, step]) => {
      const event = run.eventOf(step.event);
      if (!event) return;
      let [x, y] = placeOfPin(event, columnX, widthOf);
      // Steps at one place are side by side, the earlier one on the left. The first column has room only above.
      while (taken.some((other) => Math.hypot(other[0] - x, other[1] - y) < 20)) {
        if (x - 24 >= columnX(0)) x -= 24;
        else y -= 23;
      }
      taken.push([x, y]);
      const names = `${at === chosen.step ? " now" : ""}${run.header.verdict === "fail" && at === steps.length - 1 ? " wrong" : ""}`;
      add("circle", { class: `pin${names}`, cx: x, cy: y, r: 10, "data-event": step.event });
      add("text", { class: `pin-number${names}`, x, y: y + 4 }, `${at + 1}`);
    });
  };

  const adderTo = (group) => (name, attributes, text) => {
    const element = typeof name === "string" ? svg(name, attributes, text) : name;
    group.append(element);
    return element;
  };

  // A layer for each sort of thing: what comes into view is added, and what has left it is removed.
  const layers = new Map(["strips", "signs", "bars", "messages", "sayings", "crosses", "beats", "notes", "marks", "cuts", "ticks"].map((name) => [name, { group: svg("g", {}), shown: new Map() }]));
  const pins = svg("g", {});
  const guides = svg("g", {});
  target.classList.toggle("following", drawn.followed !== undefined);
  // The times stay in view while the picture scrolls sideways.
  const backdrop = svg("rect", { class: "backdrop", x: -1, y: -1, width: GUTTER + 1, height: axis.height + 2 });
  const times = svg("g", {});
  times.append(backdrop, layers.get("ticks").group);
  target.replaceChildren(defs, guides, ...[...layers.values()].map((layer) => layer.group).filter((group) => !group.parentNode), pins, times);
  target.setAttribute("height", axis.height);
  let last = "";

  // These messages stand out, and the others fade.
  let traced = new Set();
  const trace = (numbers) => {
    traced = numbers;
    target.classList.toggle("tracing", traced.size > 0);
    for (const [{ sent }, element] of layers.get("messages").shown) element.classList.toggle("cause", traced.has(sent.number));
  };

  const draw = (top, { width, chart, leftOf, widthOf }, height, chosen, left = 0) => {
    times.setAttribute("transform", `translate(${left})`);
    backdrop.setAttribute("visibility", left > 0 ? "inherit" : "hidden");
    const columnX = (at) => leftOf(at) + 18;
    const tools = { hatched, xOf: (node) => columnX(drawn.columnOf(node) ?? 0) };
    const cursor = run.eventOf(chosen.event);
    const selected = cursor && !chosen.isOfOtherTurn ? messageOf(run, cursor) : undefined;
    const drawOne = {
      strips: (add, strip) => strip.draw(add, tools),
      signs: (add, sign) => sign.draw(add, tools),
      cuts: (add, cut) => {
        const [from, to] = [axis.heightOf(cut.from), cut.to ? axis.heightOf(cut.to) : axis.end];
        add("rect", { class: "cut", x: columnX(cut.column) - 16, y: from, width: Math.max(0, widthOf(cut.column) - 4), height: to - from });
      },
      ticks: (add, tick) => add("text", { class: "quiet", x: 4, y: tick.y + 4 }, tick.words),
      bars: (add, bar) => drawBar(add, columnX(bar.column), widthOf(bar.column), bar),
      messages: (add, message) => drawMessage(add, columnX, message, message.sent === selected?.sent),
      sayings: (add, message) => drawSayings(add, columnX, message, message.sent === selected?.sent),
      // A click on a cross must not reach an arrow that passes behind it.
      crosses: (add, message) => add("circle", { class: "target", r: 7, ...stubOf(columnX, message) }),
      beats: (add, beat) => add(sideLabel("quiet", beat.labels, Math.floor(Math.min(widthOf(beat.column) - 20, width - leftOf(beat.column) - 36) / 6.9), { x: columnX(beat.column) + 16, y: axis.heightOf(beat.event) + 4 })),
      notes: (add, note) => add(diamond(columnX(note.column) - 14, axis.heightOf(note.event))),
      marks: (add, mark) => {
        const isLast = leftOf(mark.column + 1) > width - 1;
        const after = Math.min(mark.isWide ? Infinity : widthOf(mark.column), width - leftOf(mark.column) - 6);
        // On its left, only a label that has no column on its right, or a row of its own, is not mistaken for another node's.
        const before = mark.isWide || isLast ? leftOf(mark.column) - leftOf(0) : 0;
        drawMark(add, columnX(mark.column), [before, after], mark, chosen);
      },
    };
    const now = `${width} ${leftOf(0)} ${chosen.event} ${chosen.step} ${chosen.rowNode} ${chosen.isOfOtherTurn}`;
    const isNew = now !== last;
    last = now;
    let isChanged = isNew;
    for (const [name, { group, shown }] of layers) {
      if (isNew) {
        group.replaceChildren();
        shown.clear();
      }
      const isOfChart = name === "strips" || name === "signs";
      const seen = isOfChart && !chart ? new Set() : inView[name](top - 20, top + height + 20);
      for (const [thing, element] of shown) if (!seen.has(thing)) {
        element.remove();
        shown.delete(thing);
      }
      for (const thing of seen) if (!shown.has(thing)) {
        const element = svg("g", {});
        const event = thing.firstLost ?? thing.sent ?? thing.event;
        isChanged = true;
        if (event) element.dataset.event = event.number;
        if (thing.about) element.dataset.about = thing.about;
        if (isOfChart) element.classList.add("of-chart");
        const isFollowed = thing.isFollowed || [event, ...thing.changes ?? []].some((own) => drawn.followed?.events.has(own));
        if (drawn.followed && (event || thing.about)) element.classList.add(isFollowed ? "followed" : "dimmed");
        if (name === "messages" && traced.has(event.number)) element.classList.add("cause");
        drawOne[name](adderTo(element), thing);
        shown.set(thing, element);
        group.append(element);
      }
    }
    if (isNew) drawOverlay(columnX, { width, leftOf, widthOf }, chosen, selected);
    if (isChanged) placeLabels(target, width);
  };

  // True if a line separates a column from the one before it: around each open party, or else after each group.
  const hasBorder = (at) => {
    if (!drawn.columns) return at < servers && groupOf(run, at)?.first !== groupOf(run, at - 1)?.first;
    const sides = drawn.columns.slice(at - 1, at + 1);
    return sides[0].party !== sides[1].party && sides.some(({ party, isClosed }) => party.canClose && !isClosed);
  };

  const drawOverlay = (columnX, { width, leftOf, widthOf }, chosen, selected) => {
    pins.replaceChildren();
    const add = adderTo(pins);
    // Each node has a lifeline, also while it has no bar.
    const columns = drawn.columns ?? Array.from({ length: servers + drawn.clients.length + Math.min(1, drawn.sharing.length) }, () => ({}));
    guides.replaceChildren(...columns.flatMap((_, at) => [
      svg("path", { class: "guide", d: `M${columnX(at)} 0V${axis.end}` }),
      ...(at > 0 && hasBorder(at) ? [svg("path", { class: "border", d: `M${leftOf(at)} 0V${axis.height}` })] : []),
    ]));
    const cursor = run.eventOf(chosen.event);
    // The selected message is drawn even if the picture otherwise leaves it out.
    const ends = selected ? new Set([selected.sent.from, selected.sent.to].map(drawn.columnOf)) : new Set();
    if (ends.size === 2 && !ends.has(undefined) && !drawn.messages.some(({ sent }) => sent === selected.sent)) {
      const addToMessage = adderTo(add("g", { class: "cause", "data-event": selected.sent.number }));
      drawMessage(addToMessage, columnX, selected, true);
      drawSayings(addToMessage, columnX, selected, true);
    }
    if (cursor) add("path", { class: "moment", d: `M0 ${axis.heightOf(cursor) - 10}h${width}v20H0Z` });
    const whole = run.eventOf(run.header.whole_from);
    if (whole) {
      add("path", { class: "omission", d: `M0 ${axis.heightOf(whole)}H${width}` });
      add("text", { class: "quiet", x: GUTTER + 8, y: axis.heightOf(whole) - 7 }, "messages and most changes are omitted above this line");
    }
    if (cursor) add("path", { class: "cursor", d: `M${GUTTER - 9} ${axis.heightOf(cursor) - 5}l7 5l-7 5Z` });
    // A selected turn may have no event of its own, so its server is marked too.
    const turnColumn = chosen.rowNode === undefined ? undefined : drawn.columnOf(chosen.rowNode);
    if (cursor && turnColumn !== undefined) add("rect", { class: "turn", x: columnX(turnColumn) - 14, y: axis.heightOf(cursor) - 14, width: 28, height: 28, rx: 6 });
    if (sinceEvent) add("path", { class: "lasts", d: `M2 ${axis.heightOf(sinceEvent)}V${axis.end}` });
    if (run.header.verdict === "fail" && run.events.length > 0) add("path", { class: "end", d: `M0 ${axis.end}H${width}` });
    const parting = run.eventOf(run.header.story.neighbour?.event);
    if (parting) add("path", { class: "parting", d: `M${GUTTER} ${axis.heightOf(parting)}H${width}`, "data-event": parting.number });
    drawPins(add, columnX, widthOf, chosen);
  };
  return { draw, trace };
};
