#!/usr/bin/env bash
#SBATCH --job-name=lab-report
#SBATCH --mem=1G
#SBATCH --time=15
#SBATCH --output=report.log
#SBATCH --open-mode=truncate
#
# Merges the shards and writes the results, or lists the unfinished shards. This script also runs without Slurm.
exec @LAB@ report @REPORT_ARGUMENTS@
