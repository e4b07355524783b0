#!/usr/bin/env bash
#SBATCH --job-name=lab-report
#SBATCH --mem=1G
#SBATCH --time=15
#SBATCH --output=report.log
#SBATCH --open-mode=truncate
#
# Merges the shards and writes the results, or lists the unfinished shards. This script also runs without Slurm.
shopt -s nullglob
status=0
for rejected in @FOLDER@/shard-*.rejected; do
  echo "error: a task stopped with an error, so no results were written; see ${rejected%.rejected}.log" >&2
  status=2
done
[ "$status" = 0 ] || exit "$status"
exec @LAB@ report @REPORT_ARGUMENTS@
