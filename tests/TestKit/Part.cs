namespace OpSync.TestKit;

/// <summary>A group of tests that <c>.ci/run full</c> runs. That script reads the names from this file.</summary>
internal enum Part
{
    /// <summary>The data and the program of earlier releases.</summary>
    Upgrade,

    /// <summary>One instance and its commands.</summary>
    Program,

    /// <summary>Silos, gateways and PostgreSQL.</summary>
    Cluster,

    /// <summary>Further seeds of the simulations.</summary>
    Simulation,

    /// <summary>The dashboard in a browser.</summary>
    Dashboard,

    /// <summary>Other projects' peers, clients and indexers.</summary>
    Interop,

    /// <summary>Resource limits under misbehaving peers and callers.</summary>
    Abuse,
}
