using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Keeps a sidecar's client excluded until a gateway lifts the exclusion, or the client has left its branch.</summary>
/// <param name="restored">The state before the sidecar's restart.</param>
internal sealed class SidecarExclusion(SidecarState restored)
{
    private bool _isReported;   // by the last gateway response, as a current status
    private bool _hasLeft;

    /// <summary>A block of the excluded branch: the client's head when the sidecar learned of the exclusion.</summary>
    public BlockId? Block { get; private set; } = restored.ExcludedBlock;

    /// <summary>True until a gateway lifts the exclusion, because the client can return to the branch.</summary>
    public bool IsHeld { get; private set; } = restored.IsExcluded;

    public bool IsExcluded => _isReported || (IsHeld && !_hasLeft);

    /// <param name="gateway">Null if no gateway responded.</param>
    public void OnGateway(GatewayObservation? gateway)
    {
        _isReported = gateway?.Status == ServingStatus.ExcludedBranch;
        IsHeld |= _isReported || gateway is { WasExcluded: true };

        // The other statuses take precedence over an exclusion, so they do not show that it has ended.
        if (gateway?.Status is not (ServingStatus.Serving or ServingStatus.FailOpen or ServingStatus.Behind)) return;
        IsHeld = false;
        _hasLeft = false;
        Block = null;
    }

    /// <summary>Records which branch the client is on.</summary>
    /// <param name="atBranchHeight">The client's block at the height of <see cref="Block"/>; null if there is none.</param>
    public void OnBranch(BlockId head, BlockId? atBranchHeight)
    {
        if (!IsHeld) return;

        // A missing block proves nothing: a client that has lost blocks in a restart derives the same branch again.
        if (atBranchHeight is { } block && block.Number == Block?.Number) _hasLeft = block != Block;
        if (Block is not null && !(_hasLeft && _isReported)) return;
        Block = head;
        _hasLeft = false;
    }
}
