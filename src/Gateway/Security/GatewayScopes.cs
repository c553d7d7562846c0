namespace OpSync.Gateway.Security;

/// <summary>Permission scopes. No scope implies another, so a token must list each one.</summary>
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

    All = Read | Sync | Admin,
}

/// <summary>The authorization policies, one for each scope. An endpoint that names none needs <see cref="Admin"/>.</summary>
public static class Policies
{
    public const string Read = "read";

    public const string Sync = "sync";

    public const string Admin = "admin";
}
