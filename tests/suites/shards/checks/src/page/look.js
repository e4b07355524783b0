// The CSS and the legend of the chart.

const STYLE = `
:root { --g0: #dcdcd4; --g1: #c3dcf5; --g2: #f7dca0; --g3: #b9e4cf; --g4: #ddcdf3; --g5: #f8c9b4; --g6: #d9e8a2; --g7: #f5c8e2; --g8: #a9e3ea; }
@media (prefers-color-scheme: dark) {
  :root { --g0: #44464a; --g1: #27496d; --g2: #66501a; --g3: #1f5540; --g4: #4d3a73; --g5: #733c27; --g6: #48551c; --g7: #6b2f53; --g8: #165760; }
}
.owners { display: flex; height: 43px; font-size: 10.5px; text-align: center; }
.owners span { flex: none; width: 18px; padding-right: 2px; color: var(--muted); }
.owners i { display: block; color: var(--ink); font-style: normal; line-height: 20px; letter-spacing: -.3px; }
.owners .frozen, .strip.frozen, .strip.both { background-image: repeating-linear-gradient(135deg, var(--muted) 0 1px, transparent 1px 4px); }
.owners .frozen { background-position: bottom; background-size: 100% 8px; background-repeat: no-repeat; padding-bottom: 6px; outline: 1px solid var(--ink); }
.strip { display: inline-block; width: 16px; height: 14px; margin-right: 5px; background-color: var(--g1); vertical-align: -2px; }
.strip.both { border-right: 8px solid var(--g2); }
.bar.closed { width: 8px; border: 1px solid var(--muted); background: var(--g1); }
.sign { display: inline-block; width: 16px; margin-right: 4px; border: 1px solid var(--ink); border-radius: 50%; color: var(--ink); font: 700 10.5px/14px system-ui, sans-serif; text-align: center; }
.sign.first { border-radius: 2px; background: var(--ink); color: var(--card); }
.sign.refused { background: linear-gradient(135deg, transparent 46%, var(--ink) 46% 54%, transparent 54%); }
.sign.outdated { border-color: var(--red); background: var(--red); color: var(--on); }
#picture :is(.owner, .letter) { stroke: none; font-size: 10.5px; letter-spacing: -.3px; text-anchor: middle; }
#picture .owner { stroke-width: 4px; }
#picture .letter { font-weight: 700; }
#picture .letter:is(.first, .outdated) { fill: var(--on); }
#picture .shard-step { fill: var(--card); stroke: var(--ink); }
#picture .shard-step.first { fill: var(--ink); }
#picture .shard-step.outdated { fill: var(--red); stroke: var(--red); }
#picture .struck { stroke: var(--ink); }
#picture .leader-line { stroke: var(--muted); stroke-dasharray: 1 3; pointer-events: none; }
#picture path.configuration { stroke: var(--ink); stroke-width: 2; }
#picture text.configuration { stroke-width: 7px; font-size: 12px; font-weight: 600; text-anchor: middle; }
#overview .configuration { stroke: var(--muted); }
`;

const LEGEND = [
  [{ look: "strip", words: "served" }, { look: "strip frozen", words: "frozen" }, { look: "strip both", words: "two groups have a copy" }],
  [
    { look: "sign first", sign: "F", words: "Freeze" },
    { look: "sign first", sign: "I", words: "Install" },
    { look: "sign first", sign: "D", words: "Delete" },
    { look: "sign", sign: "I", words: "repeated" },
    { look: "sign refused", sign: "F", words: "outdated and rejected" },
    { look: "sign outdated", sign: "F!", words: "outdated but accepted" },
  ],
  [{ look: "bar closed", words: "a closed group with a leader, in the group's color" }],
  [{ look: "bar thin", words: "a call" }, { look: "bar notable", words: "a call across a move" }],
];
