namespace OpSync.Client;

/// <summary>Data that comes with each block. A block arrives with all that was requested, or it does not arrive.</summary>
[Flags]
public enum BlockParts
{
    /// <summary>Only the block.</summary>
    None = 0,

    /// <summary>Sets <see cref="BlockEvent.Transactions"/>.</summary>
    Transactions = 1,

    /// <summary>Sets <see cref="BlockEvent.Receipts"/>.</summary>
    Receipts = 2,

    /// <summary>Sets <see cref="BlockEvent.Logs"/>.</summary>
    Logs = 4,
}
