using OpSync.ProcessKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>A chain in a data directory, and a process that serves it.</summary>
/// <param name="Names">Command-line arguments that select the chain.</param>
/// <param name="DataDir">The data directory, which tests must not modify.</param>
/// <param name="First">The lowest block.</param>
/// <param name="Last">The highest block.</param>
/// <param name="Anchor">The highest block as NUMBER:HASH.</param>
/// <param name="Server">The serving process, with a rate limit above any test's request rate.</param>
internal sealed record ServedChain(string[] Names, string DataDir, ulong First, ulong Last, string Anchor, Server Server)
{
    /// <summary>Hash of the highest block.</summary>
    public string LastHash => Anchor[(Anchor.IndexOf(':', StringComparison.Ordinal) + 1)..];

    /// <summary>Returns the command line that syncs the whole chain from its server.</summary>
    public string[] Sync(string target) =>
    [
        "sync", .. Names, "--peer", Server.Address, "--first", $"{First}",
        "--last", $"{Last}", "--anchor", Anchor, "--data-dir", target, "--json",
    ];
}
