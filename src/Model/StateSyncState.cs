namespace OpSync.Model;

/// <summary>Status of a state sync. Codes are part of the public interface.</summary>
public enum StateSyncState : byte
{
    /// <summary>It is being fetched.</summary>
    Running = 1,

    /// <summary>The complete state is stored.</summary>
    Complete = 2,

    /// <summary>The state is unavailable. The data received so far is kept for a newer state.</summary>
    Failed = 3,

    /// <summary>A newer state replaced it.</summary>
    Superseded = 4,

    /// <summary>It was canceled.</summary>
    Cancelled = 5,
}
