namespace OpSync.Model;

/// <summary>Status of the sync to a certified block. Codes are part of the public interface and are persisted.</summary>
public enum TargetState : byte
{
    /// <summary>The sync is running.</summary>
    Running = 1,

    /// <summary>The block and all its ancestors down to a stored block are durable.</summary>
    Complete = 2,

    /// <summary>Every data source was tried, and none served the blocks.</summary>
    SourcesFailed = 3,

    /// <summary>The deadline passed.</summary>
    DeadlinePassed = 4,

    /// <summary>
    /// The blocks are stored, but other blocks are canonical at their heights: those have a higher trust rank, or a higher block
    /// descends from them.
    /// </summary>
    Contradicted = 5,
}
