using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using OpSync.Modules.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.ForkChoice;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Documents in format version 1 round-trip byte for byte.</summary>
public sealed class StoredDocumentTests
{
    private const string HashA = "0x00000000000000000000000000000000000000000000000000000000000000aa";
    private const string HashB = "0x00000000000000000000000000000000000000000000000000000000000000bb";

    private const string Range =
        $$"""{"First":3,"Last":9,"AnchorNumber":10,"AnchorHash":"{{HashA}}","AnchorRank":30,"LowerNumber":2,"LowerHash":"{{HashB}}","PreferredPeer":"mine","State":3""" +
        ""","Began":"2026-10-01T08:00:00+00:00","EndText":"why","Stored":7,"Priority":2,"Bytes":99,"Shares":[{"PeerId":"mine","Blocks":7,"Bytes":99}]""" +
        $$""","Contradictions":[{"Number":5,"Expected":"{{HashA}}","Found":"{{HashB}}","Source":"store"}],"Generation":4}""";

    private const string Chain =
        $$"""{"Anchors":[{"Number":10,"Hash":"{{HashA}}","Rank":50,"Raised":true}],"Ranges":[{"Id":"r","Priority":2,"Paused":true,"Target":{{Range}}}]""" +
        ""","Peers":["mine"],"BannedPeers":["liar"],"Silos":["silo"],"Epoch":3,"Ended":["old"]}""";

    private const string Block = $$"""{"Number":5,"Hash":"{{HashA}}"}""", Other = $$"""{"Number":4,"Hash":"{{HashB}}"}""";

    private const string Head =
        $$"""{"Block":{{Block}},"ParentHash":"{{HashB}}","Timestamp":9,"L1Origin":{{Other}},"SequenceNumber":3,"By":1""" +
        ""","Since":"2026-10-01T08:00:00+00:00"}""";

    private const string Heads =
        $$"""{"From":1,"Depth":7,"Solid":{{Other}},"Unsafe":{{Head}},"Filling":[{"RangeId":"r","First":2,"Last":{{Block}}""" +
        $$""","Below":{{Other}},"IsClaim":true}],"Reorganisations":[{"Sequence":6,"First":4,"Left":{{Other}}""" +
        $$""","Taken":{{Block}},"At":"2026-10-01T08:00:00+00:00"}],"Refused":{"Roots":[{{Other}}],"Tips":[{{Block}}]""" +
        ""","Highest":5},"Signer":"0xaa","SignerChangedAt":"2026-10-01T08:00:00+00:00"}""";

    [Fact]
    public void Heads_document_round_trips()
    {
        IsKept(Heads, HeadsDocumentJson.Default.HeadDocument);
        HeadDocument document = JsonSerializer.Deserialize(Heads, HeadsDocumentJson.Default.HeadDocument)!;
        HeadDocument written = HeadDocument.Of(document.ToRecord(), document.ToView());
        string json = JsonSerializer.Serialize(written, HeadsDocumentJson.Default.HeadDocument);

        // An older version still finds the members that it knows.
        (written.Signer, written.SignerChangedAt) = (document.Signer, document.SignerChangedAt);
        written.Refused = document.Refused;
        (written.Evidence, written.Whole, written.WholeFrom) = (null, null, 0);
        Assert.Equal(Heads, JsonSerializer.Serialize(written, HeadsDocumentJson.Default.HeadDocument));

        // The current version reads back everything it wrote.
        HeadDocument read = JsonSerializer.Deserialize(json, HeadsDocumentJson.Default.HeadDocument)!;
        HeadDocument again = HeadDocument.Of(read.ToRecord(), read.ToView());
        Assert.Equal(json, JsonSerializer.Serialize(again, HeadsDocumentJson.Default.HeadDocument));
        Assert.Contains("\"Evidence\":{\"Signed\":[{\"Tip\":", json, StringComparison.Ordinal);
        Assert.Contains("\"WholeFrom\":1", json, StringComparison.Ordinal);
    }

    /// <summary>
    /// Two clients returned INVALID for the first block of a hardfork, and the fleet stalled. In the current version, another
    /// client that has executed the block can clear the invalid mark.
    /// </summary>
    [Fact]
    public void Invalid_mark_set_by_an_older_version_can_be_cleared_by_clients()
    {
        HeadDocument document = JsonSerializer.Deserialize(Heads, HeadsDocumentJson.Default.HeadDocument)!;
        ForkChoiceStore evidence = document.ToRecord().Inputs;
        Assert.Empty(evidence.Replaced);
        Assert.Equal(2, evidence.Clients.Values.Count(c => c.Invalid.Exists(i => i.Block == document.Refused!.Roots[0])));

        document.Safe = document.Unsafe;   // with a safe head, the trusted source may have replaced the block
        evidence = document.ToRecord().Inputs;
        Assert.Equal(document.Refused!.Roots, evidence.Replaced);
        Assert.Empty(evidence.Clients);
    }

    [Fact]
    public void Hardfork_mismatch_that_an_older_version_saw_before_the_hardfork_is_kept()
    {
        const string Stored = """{"Evidence":{"Sources":[{"Id":"a"},{"Id":"b","MismatchHeight":200}]}}""";
        HeadDocument document = JsonSerializer.Deserialize(Stored, HeadsDocumentJson.Default.HeadDocument)!;
        Assert.Equal(new OutdatedBranch(200, Block: null, Source: "b"), document.ToRecord().Inputs.Outdated);
    }

    [Fact]
    public void Claims_that_wait_for_the_interop_delay_are_stored()
    {
        ObservedClaim claim = new(new(200, default), SeenAt: 1_800_000_000);
        HeadDocument written = HeadDocument.Of(new() { Inputs = new() { DelayedClaims = [claim] } }, new());
        string json = JsonSerializer.Serialize(written, HeadsDocumentJson.Default.HeadDocument);
        HeadDocument read = JsonSerializer.Deserialize(json, HeadsDocumentJson.Default.HeadDocument)!;
        Assert.Equal(claim, Assert.Single(read.ToRecord().Inputs.DelayedClaims));
    }

    [Fact]
    public void Range_document_round_trips() => IsKept(Range, CoreDocumentJson.Default.RangeDocument);

    [Fact]
    public void Chain_document_round_trips() => IsKept(Chain, CoreDocumentJson.Default.ChainDocument);

    private static void IsKept<T>(string stored, JsonTypeInfo<T> type) =>
        Assert.Equal(stored, JsonSerializer.Serialize(JsonSerializer.Deserialize(stored, type)!, type));
}
