namespace OpSync.Contracts.Nodes;

/// <summary>The program that advances an execution client of an HA pair.</summary>
public enum PairDriver
{
    /// <summary>None does, or it is not known yet.</summary>
    Unknown = 0,

    /// <summary>The instance that made the report.</summary>
    ThisInstance = 1,

    /// <summary>The other instance of the pair.</summary>
    OtherInstance = 2,

    /// <summary>The client's own consensus client.</summary>
    OpNode = 3,
}
