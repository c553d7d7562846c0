namespace OpSync.Hosting.Configuration;

/// <summary>The part of the configured service that a process runs.</summary>
internal enum Role
{
    Up,

    /// <summary>A cluster member that fetches, stores and serves blocks.</summary>
    Silo,

    /// <summary>A stateless HTTP front end of a cluster.</summary>
    Gateway,
}
