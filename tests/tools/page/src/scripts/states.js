// The servers at the chosen moment, above their columns.

const statesOf = (run, drawn, stateAt, colour) => {
  const target = document.getElementById("states");
  // Its height is fixed, so that the picture does not move under the pointer.
  const hasServers = drawn.columns?.some(({ party, isClosed }) => party.group?.is_raft && !isClosed) ?? true;
  // A long run may have lost all its appends, but the recorded states still have their entries.
  const hasEntries = ({ kind, terms }) => ["append", "boot", "state"].includes(kind) && terms?.length > 0;
  target.classList.toggle("logs", hasServers && run.events.some(hasEntries));
  // The lines that a cell has beside those of Raft.
  target.style.setProperty("--lines", (run.header.groups && !drawn.columns ? 1 : 0) + run.events.reduce((most, event) => Math.max(most, event.kind === "values" && event.names ? Math.min(event.names.length, 8) : 0), 0));
  // The parts before 2C ask for no disk.
  const hasDisks = run.header.rule === "PersistedBeforePromised" || run.events.some(({ kind }) => kind === "write" || kind === "crash");
  // What contradicts each other, and must be looked at.
  const facts = run.header.story.facts ?? [];
  const isWrong = (server, field, index) => facts.some((fact) => fact.server === server && fact.field === field && (index === undefined || fact.index === index));

  const logOf = (life, from, count, leader, server) => {
    const log = html("div", "log");
    const matched = leader?.progress.find(([peer]) => peer === server - groupOf(run, server).first)?.[2];
    for (let index = from; index < from + count; index += 1) {
      const slot = html("span", index > 99 ? "far" : "", index > 0 ? `${index}` : "\u00a0");
      const entry = life.entries[index - life.base[0] - 1];
      if (entry) {
        const shown = html("i", `entry${index <= life.commit ? " committed" : ""}${entry[0] > 99 ? " long" : ""}${isWrong(server, "entry", index) ? " wrong" : ""}`, `${entry[0]}`);
        shown.style.setProperty("--c", colour(entry[0]));
        shown.title = run.commandOf(entry[1]) ?? "";
        slot.append(shown);
      }
      if (matched === index && index > 0) {
        const triangle = html("span", "match", "\u25b4");
        triangle.style.setProperty("--c", colour(leader.term));
        slot.append(triangle);
      }
      slot.classList.toggle("meant", facts.some((fact) => fact.index === index && groupOf(run, fact.server)?.first === groupOf(run, server).first));
      log.append(slot);
    }
    return log;
  };

  return (place, geometry) => {
    const event = run.events[place];
    // A critical section changes several things at once.
    const isSame = (other) => other?.at === event.at && other.thread === event.thread;
    let [from, to] = [place, place];
    while (isSame(run.events[from - 1])) from -= 1;
    while (isSame(run.events[to + 1])) to += 1;
    const state = stateAt(to);
    const { lives, down, paused, values: published } = state;
    const before = from > 0 ? stateAt(from - 1).lives : [];
    const time = html("div", "time", "at");
    time.append(html("br"), html("b", "", momentOf(run, event?.at ?? 0)));
    const named = facts.filter((fact) => fact.field === "entry" && fact.index !== null);
    // The leader of a group, the end of its longest log, and the first index that is shown.
    const logsOf = (group, count) => {
      const own = lives.slice(group.first, group.first + group.servers).filter(Boolean);
      const [leader] = own.filter((life) => life.role === "leader").sort((a, b) => b.term - a.term);
      const end = Math.max(0, ...own.map(lastIndex));
      const indexes = named.filter((fact) => groupOf(run, fact.server)?.first === group.first).map((fact) => fact.index);
      // The last entries, or those up to the one that the story is about.
      const final = indexes.length > 0 && end - Math.min(...indexes) >= count ? Math.min(end, Math.max(...indexes) + 2) : end;
      return { leader, end, first: Math.max(1, final - count + 1) };
    };
    const serverCell = (server, room) => {
      const life = lives[server];
      const count = Math.max(1, Math.floor((room - 12) / 23));
      const cell = html("div");
      const group = groupOf(run, server);
      // The name of a group stands above its servers.
      const name = html("b", "", nameOf(run, server).slice(group?.name ? group.name.length + 1 : 0));
      if (run.header.groups && !drawn.columns) name.prepend(html("small"));
      cell.append(name);
      cell.classList.toggle("border", server > 0 && group?.first !== groupOf(run, server - 1)?.first);
      const pairs = published[server].map(([name, value]) => Object.assign(html("div", "values", `${name} ${value}`), { title: `${name} ${value}` }));
      if (!life) {
        const role = labOf(run).role?.(server) ?? (group ? "" : "a client");
        cell.append(` ${group && down[server] ? "down" : role}`, ...pairs);
        return cell;
      }
      const { leader, end, first } = logsOf(group, count);
      const verb = { leader: "leads", candidate: "candidate", follower: "follows" }[life.role];
      const pill = html("span", `pill ${life.role}${isWrong(server, "role") ? " wrong" : ""}`, room < (life.role === "candidate" ? 150 : 125) ? `t${life.term}` : room < 165 ? `${verb} t${life.term}` : `${verb} \u00b7 term ${life.term}`);
      pill.style.setProperty("--c", colour(life.term));
      const values = html("div", "values");
      // A value that has just changed has the old one before it.
      const value = (field, name, words) => {
        const shown = html("span", isWrong(server, field) ? "wrong" : "", `${name} `);
        if (before[server] && before[server][field] !== life[field] && room >= 165) shown.append(html("s", "", words(before[server][field])), " ");
        shown.append(words(life[field]));
        return shown;
      };
      values.append(value("vote", room < 135 ? "v." : "vote", (vote) => (vote === null ? (room < 165 ? "\u2013" : "none") : `S${vote}`)), room < 135 ? " " : " \u00b7 ", value("commit", room < 145 ? "c." : "commit", String));
      // What it would not know after a crash.
      const [term, voted] = life.disk ?? [life.term, life.vote];
      const unsaved = html("div", "unsaved");
      if (hasDisks && (term !== life.term || voted !== life.vote)) {
        unsaved.textContent = `${room < 150 ? "disk" : "on its disk"}: term ${term}, ${voted === null ? "no vote" : `vote S${voted}`}`;
      }
      // The entries that are shown may not be its last ones.
      if (lastIndex(life) >= first + count || (lastIndex(life) < first && first > 1)) unsaved.append(html("span", "values", ` last entry ${lastIndex(life)}`));
      if (paused[server]) values.prepend("paused \u00b7 ");
      cell.append(pill, values);
      if (end > 0) cell.append(logOf(life, first, count, leader, server));
      cell.append(unsaved, ...pairs);
      return cell;
    };
    const now = run.events[to];
    if (drawn.columns) {
      const cells = drawn.columns.map((column, at) => {
        const room = geometry.widthOf(at);
        const cell = !column.party.group ? othersCell(run, column, now, state)
          : column.isClosed ? closedCell(run, drawn, column, now, state, colour, room) : serverCell(column.nodes[0], room);
        cell.classList.toggle("border", column.party !== drawn.columns[at - 1]?.party);
        return sized(cell, room);
      });
      return target.replaceChildren(time, ...chartCells(run, now), ...cells);
    }
    const cells = lives.map((_, server) => serverCell(server, geometry.widthOf(server)));
    const clients = drawn.clients.map((client) => {
      const cell = html("div");
      cell.append(html("b", "", `C${client}`), " a client");
      return cell;
    });
    target.replaceChildren(time, ...chartCells(run, now), ...cells, ...clients);
  };
};
