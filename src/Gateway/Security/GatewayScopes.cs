namespace OpSync.Gateway.Security;

/// <summary>Permission scopes. Only <see cref="Stream"/> implies another, so a token must list each other one.</summary>
[Flags]
public enum GatewayScopes
{
    None = 0,

    /// <summary>Read blocks, ranges, chains, peers and live events.</summary>
    Read = 1,

    /// <summary>Post, pause, resume and cancel ranges.</summary>
    Sync = 2,

    /// <summary>Post anchors of a chain; add, remove, block and protect peers.</summary>
    Admin = 4,

    /// <summary>Read, and have streams fetch missing blocks, which read with sync also allows.</summary>
    Stream = 8,

    All = Read | Sync | Admin,
}

/// <summary>The authorization policies, one for each scope. An endpoint that names none needs <see cref="Admin"/>.</summary>
public static class Policies
{
    public const string Read = "read";

    public const string Sync = "sync";

    /// <summary>Only a claim: the stream's route needs <see cref="Read"/>, and checks this when a block is missing.</summary>
    public const string Stream = "stream";

    public const string Admin = "admin";

    /// <summary>Only a policy, for a route that owners and administrators share. Neither scope includes the other.</summary>
    public const string SyncOrAdmin = "sync or admin";
}
