using OpSync.Codec.Primitives;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The next action of a stream of records.</summary>
internal abstract record StreamStep
{
    /// <summary>Send blocks. Each is the child of the previous one. There are none if only the parent was checked.</summary>
    internal sealed record Send(ServedBlock[] Blocks) : StreamStep
    {
        /// <summary>The memory of the payloads, to be disposed after sending them.</summary>
        public IDisposable? Buffers { get; init; }
    }

    /// <summary>Announce that all blocks above the common ancestor were reorged out.</summary>
    internal sealed record Reorg(BlockId Ancestor) : StreamStep;

    /// <summary>Wait, for a human-readable reason.</summary>
    internal sealed record Wait(string Reason) : StreamStep;

    /// <summary>End with success.</summary>
    internal sealed record End(BlockId Last) : StreamStep;

    /// <summary>End with a problem.</summary>
    internal sealed record Fail(int Status, string Code, string Detail) : StreamStep;
}
