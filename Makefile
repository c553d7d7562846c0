# Shortcuts for common tasks.
.PHONY: build lint test coverage demo bench sim fmt archive release ci full
build:
	dotnet build -c Release OpSync.Orleans.sln
# Builds every project with the analyzers, as CI does.
lint:
	dotnet build -c Release OpSync.Orleans.sln -p:RunAnalyzers=true
test:
	dotnet test -c Release OpSync.Orleans.sln
# Line and branch coverage of src/COVERED by the default tests of TESTS, as Cobertura files in artifacts/coverage.
COVERED ?= Sync
TESTS ?= Sync.Tests Simulation
coverage:
	for project in $(TESTS); do \
	  dotnet test -c Release tests/$$project --results-directory artifacts/coverage/$$project \
	    --collect 'XPlat Code Coverage;Include=[OpSync.$(COVERED)]*;SingleHit=true' || exit; \
	done
demo:
	dotnet run -c Release --project src/Cli -- demo
bench:
	dotnet run -c Release --project bench/Micro -- pipeline
	dotnet run -c Release --project bench/Micro -- storage
	dotnet run -c Release --project bench/Micro -- serve
	dotnet run -c Release --project src/Cli -- demo --blocks 20000 --json
fmt:
	dotnet format OpSync.Orleans.sln
# Runs a million simulation seeds. SEED=n runs only that seed, for example to reproduce a failure.
sim:
	$(if $(SEED),OPSYNC_SEED=$(SEED) dotnet test -c Release tests/Simulation --filter Worlds,dotnet run -c Release --project bench/Simulation -- seeds 1000000)
# The archive that docs/guide/install.md installs.
archive:
	deploy/service/archive.sh
# All release files. docs/guide/install.md describes how users verify them.
release:
	deploy/release.sh
ci:
	.ci/run
# Every part of the checks outside the gate. It continues after a failure, and ends with each part's result.
full:
	@for part in $$(.ci/run parts); do \
	  .ci/run full $$part && result=passed || { result=FAILED; code=1; }; results="$$results$$part: $$result\n"; \
	done; printf "$$results"; exit $${code:-0}
