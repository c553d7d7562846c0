namespace OpSync.Codec.Primitives;

/// <summary>
/// Scope of an address, narrowest first (RFC 6890). A node is sent only addresses whose scope is at least as wide as its own.
/// </summary>
public enum AddressReach : byte
{
    /// <summary>Not a unicast host address.</summary>
    None = 0,

    /// <summary>The machine itself.</summary>
    Loopback,

    /// <summary>The same private network.</summary>
    Private,

    /// <summary>Globally routable.</summary>
    Public,
}
