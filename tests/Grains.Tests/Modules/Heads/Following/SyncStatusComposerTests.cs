using System.Buffers;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

/// <summary>The sync status that OpSync serves pairs its safe head only with an L1 position that a source gave for it.</summary>
public sealed class SyncStatusComposerTests
{
    /// <summary>The L1 origin of every safe head here, without a timestamp.</summary>
    private static readonly L1BlockRef Origin = new(L1(1).Id, default, 0);

    private readonly SyncStatusComposer _composer = new();

    [Fact]
    public void Position_is_that_of_the_late_source_whose_safe_head_was_agreed()
    {
        SyncStatus status = Compose(safe: 100, Response(position: 60, safe: 160), Response(position: 50, safe: 100));

        Assert.Equal((L1(50), L1(52), L2(100)), (status.CurrentL1, status.HeadL1, status.SafeL2));
    }

    [Fact]
    public void Position_stays_while_no_source_has_the_agreed_safe_head()
    {
        Assert.Equal(Origin, Compose(safe: 100, Response(position: 55, safe: 130)).CurrentL1);
        Compose(safe: 100, Response(position: 50, safe: 100));

        SyncStatus status = Compose(safe: 100, Response(position: 60, safe: 160));

        Assert.Equal((L1(50), L1(62)), (status.CurrentL1, status.HeadL1));
        Assert.Equal(Origin, Compose(safe: 90, Response(position: 60, safe: 160)).CurrentL1);
    }

    [Fact]
    public void L1_head_of_a_late_source_is_not_joined_with_a_held_safe_head()
    {
        Compose(safe: 100, Response(position: 50, safe: 100));

        SyncStatus status = Compose(safe: 100, Response(position: 30, safe: 70));

        Assert.Equal((L1(50), L1(52), L2(100)), (status.CurrentL1, status.HeadL1, status.SafeL2));
    }

    [Fact]
    public void Position_from_before_the_restart_of_a_source_is_not_joined_with_its_reset_safe_head() =>
        Assert.Equal(Origin, Compose(safe: 40, Response(position: 60, safe: 40) with { L1DerivedTime = 0 }).CurrentL1);

    /// <summary>kona-node compares the number and hash of the position with its L1, and rejects the status otherwise.</summary>
    [Fact]
    public void Source_without_a_position_gives_the_L1_origin_of_the_safe_head_which_shows_no_derivation()
    {
        SyncStatus status = Compose(safe: 100, Response(position: 0, safe: 100));

        Assert.Equal(status.SafeL2.L1Origin, status.CurrentL1.Id);
        Assert.Equal(0UL, SourceHeads.From(status, Networks.OpMainnet).L1DerivedTime);
    }

    [Fact]
    public void Local_safe_head_stays_with_the_position_that_explains_it() =>
        Assert.Equal(L2(130), Compose(safe: 100, Response(position: 55, safe: 100, localSafe: 130)).LocalSafeL2);

    private static Hash32 HashOf(byte number) => new([.. Enumerable.Repeat(number, Hash32.Size)]);

    private static L1BlockRef L1(byte number) => new(new BlockId(number, HashOf(number)), default, 12UL * number);

    private static L2BlockRef L2(byte number) => new(new BlockId(number, HashOf(number)), default, number, L1(1).Id, 0);

    private static SourceUpdate Response(byte position, byte safe, byte? localSafe = null)
    {
        SyncStatus status = new()
        {
            CurrentL1 = L1(position),
            CurrentL1Finalized = L1(5),
            HeadL1 = L1((byte)(position + 2)),
            SafeL1 = L1(5),
            FinalizedL1 = L1(5),
            UnsafeL2 = L2(200),
            CrossUnsafeL2 = L2(200),
            SafeL2 = L2(safe),
            LocalSafeL2 = L2(localSafe ?? safe),
            PendingSafeL2 = L2(localSafe ?? safe),
            FinalizedL2 = L2(20),
        };
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) status.Write(writer);
        return new SourceUpdate(L2(200), L2(safe), L2(20), json.WrittenSpan.ToArray()) { L1DerivedTime = L1(position).Timestamp };
    }

    private SyncStatus Compose(byte safe, params SourceUpdate[] responses)
    {
        using JsonDocument json = JsonDocument.Parse(_composer.Compose(responses, HeadAt(safe), HeadAt(10))!);
        Assert.Null(SyncStatus.Read(json.RootElement, out SyncStatus? status));
        return status!;

        static Head HeadAt(byte number) => new(L2(number), HeadSource.TrustedSource, default);
    }
}
