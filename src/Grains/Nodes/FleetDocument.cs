using OpSync.Grains.Documents;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>What the grain of all nodes persists.</summary>
internal sealed record FleetDocument : IDocument
{
    public static int CurrentVersion => 1;

    /// <summary>Nodes that are restarted in turn, and how far that is; or null.</summary>
    public RollingRestartState? Order { get; init; }

    /// <summary>Clients that were stuck, and at what time of day each was restarted.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Restarts { get; init; } = new Dictionary<string, DateTimeOffset>();

    /// <summary>The pause of all nodes, or null.</summary>
    public FleetPause? Pause { get; init; }

    public long Epoch { get; set; }
}

/// <summary>A pause of all nodes.</summary>
/// <param name="Names">Those that were told. One that is resumed by name stays so.</param>
/// <param name="Begun">When it began; null if an older version wrote it.</param>
/// <param name="IsApart">False if an older version began it: each node took it for a pause of its own.</param>
internal sealed record FleetPause(
    DateTimeOffset Until, string Why, string[] Names, DateTimeOffset? Begun = null, bool IsApart = false);
