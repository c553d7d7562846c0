version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule: { interval: weekly }
    # Packages of one group must have matching versions.
    groups:
      orleans: { patterns: ["Microsoft.Orleans.*"] }
      dotnet: { patterns: ["Microsoft.Extensions.*", "Microsoft.AspNetCore.*", "System.*"] }
      opentelemetry: { patterns: ["OpenTelemetry*"] }
      roslyn: { patterns: ["Microsoft.CodeAnalysis.*"] }
      xunit: { patterns: ["xunit.*"] }
  - package-ecosystem: npm
    directories: ["/tests/Interop/*", "/tests/K8s/schemas"]
    schedule: { interval: monthly }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }
