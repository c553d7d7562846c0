namespace OpSync.Storage;

/// <summary>One change of the files of a block store. A process may die between any two, and each may fail.</summary>
internal enum DiskStep
{
    Create,
    Write,
    Flush,

    /// <summary>Makes the names of the payload files durable.</summary>
    FlushNames,
    Delete,
    FlushLog,
    Commit,

    /// <summary>A commit that makes the index durable, if it has something to write.</summary>
    DurableCommit,
}
