namespace OpSync.Libp2p.Swarms;

/// <summary>What a rule of an <see cref="AccessList"/> does.</summary>
public enum AccessEffect
{
    /// <summary>Blocks connections in both directions.</summary>
    Block,

    /// <summary>Allows connections, overriding a block of the same kind and allow-only mode.</summary>
    Allow,
}
