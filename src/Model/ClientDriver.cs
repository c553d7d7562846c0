namespace OpSync.Model;

/// <summary>The program that advances an execution client, as an instance of an HA pair knows it.</summary>
public enum ClientDriver : byte
{
    /// <summary>No driver has been seen yet.</summary>
    Unknown = 0,

    /// <summary>The instance that owns the client.</summary>
    Owner = 1,

    /// <summary>The client's own op-node.</summary>
    OpNode = 2,

    /// <summary>Its op-node, or the other instance during a partition.</summary>
    Unidentified = 3,
}
