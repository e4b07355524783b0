#!/usr/bin/env bash
#SBATCH --job-name=lab-grade
#SBATCH --array=1-@SHARDS@
#SBATCH --cpus-per-task=@CPUS@
#SBATCH --mem-per-cpu=@MEMORY_MIB@M
#SBATCH --time=@MINUTES@
#SBATCH --output=shard-%a.log
#SBATCH --open-mode=append
#SBATCH --requeue
#
# Grades one shard of a class. `lab grade --kit slurm` has written this script, and `submit` beside it submits it.
# A task that is submitted again goes on after the last hand-in that it has finished.
set -euo pipefail

# With another compiler than the one that has built the tests, each node would build them again.
compiler=@COMPILER@
export PATH=$compiler:$PATH

# The number of shards is fixed here, since an array that repeats some shards has fewer tasks.
shard=${SLURM_ARRAY_TASK_ID:?submit this script with sbatch}/@SHARDS@
exec @LAB@ grade --shard="$shard" --jobs="${SLURM_CPUS_PER_TASK:-1}" @GRADE_ARGUMENTS@
