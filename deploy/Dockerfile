# Build from the repository root:
#   docker build -f deploy/Dockerfile --build-arg COMMIT=$(git rev-parse HEAD) -t opsync:0.9.0 .
# The targets standalone (default), silo and gateway differ only in their default command and health check, so any of them can
# run any role.
ARG SDK=mcr.microsoft.com/dotnet/sdk:11.0-resolute
ARG RUNTIME=mcr.microsoft.com/dotnet/aspnet:11.0-resolute

# Project files only, so that the restore layer stays cached when only code changes.
FROM ${SDK} AS projects
COPY src src
RUN find src -type f ! -name '*.csproj' -delete && find src -type d -empty -delete

FROM ${SDK} AS build
WORKDIR /source
COPY global.json Directory.Build.props Directory.Build.targets Directory.Packages.props ./
COPY --from=projects src src
RUN dotnet restore src/Cli -p:_IsPublishing=true -p:SelfContained=false
COPY BannedSymbols.txt CodeMetricsConfig.txt .editorconfig ./
COPY docs/runbooks docs/runbooks
COPY src src
# The commit that "opsync version" reports. The build context has no .git directory.
ARG COMMIT=
# Framework-dependent, so that .NET security fixes come with the base image.
RUN dotnet publish src/Cli --no-restore -c Release --no-self-contained -p:PublishSingleFile=false -p:SourceRevisionId=$COMMIT -o /app

FROM ${RUNTIME} AS common
COPY --from=build /app /app
COPY THIRD-PARTY-NOTICES.md /app/
RUN install -d -o 1654 -g 1654 /var/lib/opsync
# Disable the .NET diagnostics socket to reduce the attack surface.
ENV DOTNET_EnableDiagnostics=0 PATH=/app:$PATH
# The base image's user "app". Numeric, so that Kubernetes can verify that it is not root.
USER 1654:1654
WORKDIR /var/lib/opsync
# HTTP, silo probes, P2P and discovery, and the two Orleans ports of a cluster.
EXPOSE 8645 8646 9223 9223/udp 9224/udp 11111 30000
STOPSIGNAL SIGTERM
ENTRYPOINT ["/app/opsync"]

FROM common AS silo
HEALTHCHECK --interval=10s --timeout=10s --start-period=2m CMD ["opsync", "health", "--role", "silo", "--reads", "--config", "/etc/opsync/opsync.json"]
CMD ["silo", "--config", "/etc/opsync/opsync.json"]

FROM common AS gateway
HEALTHCHECK --interval=10s --timeout=10s --start-period=2m CMD ["opsync", "health", "--role", "gateway", "--reads", "--config", "/etc/opsync/opsync.json"]
CMD ["gateway", "--config", "/etc/opsync/opsync.json"]

FROM common AS standalone
HEALTHCHECK --interval=10s --timeout=10s --start-period=2m CMD ["opsync", "health", "--reads", "--config", "/etc/opsync/opsync.json"]
CMD ["up", "--config", "/etc/opsync/opsync.json"]
