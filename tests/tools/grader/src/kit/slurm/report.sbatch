#!/usr/bin/env bash
#SBATCH --job-name=lab-report
#SBATCH --mem=1G
#SBATCH --time=15
#SBATCH --output=report.log
#SBATCH --open-mode=truncate
#
# Joins the shards and writes the results, or names the shards that are not finished. It also runs without Slurm.
exec @LAB@ report @REPORT_ARGUMENTS@
