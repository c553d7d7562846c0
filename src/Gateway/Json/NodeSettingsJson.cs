namespace OpSync.Gateway.Json;

/// <summary>The settings of a node that its status does not show. Secrets and URLs are never returned.</summary>
internal sealed record NodeSettingsJson
{
    /// <summary>The client's only driver, or null for any.</summary>
    public required string? Driver { get; init; }

    public required bool SkipSyncStartCheck { get; init; }

    public required bool HasJwtSecret { get; init; }

    public required bool HasRpc { get; init; }
}
