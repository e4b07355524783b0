// The servers at the chosen moment, above their columns.

const hasViews = once((run) => run.events.some(({ kind }) => kind === "boot" || kind === "state"));

const statesOf = (run, drawn, stateAt, colour) => {
  const target = document.getElementById("states");
  // Its height is fixed, so that the picture does not move under the pointer.
  // The lines that a cell has beside those of Raft.
  target.style.setProperty("--lines", run.events.reduce((most, event) => Math.max(most, event.kind === "values" && event.names ? Math.min(event.names.length, 8) : 0), 0));
  target.classList.toggle("notes", hasViews(run) && (hasDisks(run) || run.events.some(({ kind }) => kind === "pause")));
  // What contradicts each other, and must be looked at.
  const facts = run.header.story.facts ?? [];
  const isWrong = (server, field) => facts.some((fact) => fact.server === server && fact.field === field);
  // In a column of less than this width, the vote and the commit index each have a line.
  const ONE_LINE = 150;

  return (place, geometry) => {
    const event = run.events[place];
    const [from, to] = sectionAround(run, place);
    const widths = drawn.columns?.flatMap(({ party, isClosed }, at) => (party.group?.is_raft && !isClosed ? [geometry.widthOf(at)] : [])) ?? [geometry.widthOf(0)];
    const isNarrow = widths.some((width) => width < ONE_LINE);
    target.classList.toggle("narrow", isNarrow && hasViews(run));
    target.classList.toggle("tight", widths.some((width) => width < WIDTHS.server.wanted));
    const state = stateAt(to);
    const { lives, down, paused, values: published } = state;
    const before = stateAt(from, true).lives;
    const time = html("div", "time", "at");
    time.append(html("br"), html("b", "", momentOf(run, event?.at ?? 0)));
    const serverCell = (server, room) => {
      const life = lives[server];
      const cell = html("div");
      const group = groupOf(run, server);
      // The name of a group stands above its servers.
      const name = html("b", "", nameOf(run, server).slice(group?.name ? group.name.length + 1 : 0));
      cell.append(name);
      cell.classList.toggle("border", server > 0 && group?.first !== groupOf(run, server - 1)?.first);
      const pairs = published[server].map(([name, value]) => Object.assign(html("div", "values", `${name} ${value}`), { title: `${name} ${value}` }));
      if (!life) {
        const role = labOf(run).role?.(server) ?? (group ? "" : "client");
        cell.append(room < 120 ? html("div", "values", group && down[server] ? "down" : role) : ` ${group && down[server] ? "down" : role}`, ...pairs);
        return cell;
      }
      const verb = { leader: "leads", candidate: "candidate", follower: "follows" }[life.role];
      const pill = html("span", `pill ${life.role}${isWrong(server, "role") ? " wrong" : ""}`, room < (life.role === "candidate" ? 140 : 122) ? `t${life.term}` : room < 175 ? `${verb} t${life.term}` : `${verb} \u00b7 term ${life.term}`);
      pill.style.setProperty("--c", colour(life.term));
      pill.title = `${life.role} in term ${life.term}`;
      const values = html("div", "values");
      // A value that has just changed has the old one before it.
      const value = (field, name, words) => {
        const shown = html("span", isWrong(server, field) ? "wrong" : "", `${name} `);
        const fits = isNarrow ? field === "vote" && room >= 110 : room >= 200;
        if (before[server] && !before[server].isPartial && before[server][field] !== life[field] && fits) shown.append(html("s", "", words(before[server][field])), " ");
        shown.append(words(life[field]));
        return shown;
      };
      const commit = life.isPartial ? html("span", "", "commit ?") : value("commit", "commit", String);
      if (life.isPartial) commit.title = "not recorded";
      values.append(value("vote", "vote", (vote) => (vote === null ? "none" : `S${vote}`)), isNarrow ? html("br") : " \u00b7 ", commit);
      // What it would not know after a crash.
      const words = unsavedWords(run, life);
      const unsaved = Object.assign(html("div", "unsaved", room < ONE_LINE + 10 ? words.replace(/: term (\d+), (vote )?/, " t$1 ").replace("no vote", "\u2013") : words), { title: words });
      if (paused[server]) unsaved.prepend("paused ");
      cell.append(pill, values, unsaved, ...pairs);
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
      return target.replaceChildren(time, ...chartCells(geometry.chart, now), ...cells);
    }
    const cells = lives.map((_, server) => serverCell(server, geometry.widthOf(server)));
    const clients = drawn.clients.map((client) => {
      const cell = html("div");
      cell.append(html("b", "", `C${client}`), html("div", "values", "client"));
      return cell;
    });
    const sharing = drawn.sharing.map((client) => `C${client}`).join(" ");
    if (sharing) clients.push(htmlWith("div", "", html("b", "", "clients"), Object.assign(html("div", "values", sharing), { title: sharing })));
    target.replaceChildren(time, ...chartCells(geometry.chart, now), ...[...cells, ...clients].map((cell, at) => sized(cell, geometry.widthOf(at))));
  };
};
