using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Grains.Heads;
using OpSync.Sync.Heads.ForkChoice;
using Xunit;

namespace OpSync.Grains.Tests.Heads;

public sealed class HeadDocumentTests
{
    [Fact]
    public void Exclusions_are_persisted_with_the_heads()
    {
        BlockId[] excluded = [new(101, default)];
        HeadDocument written = HeadDocument.Of(new(), new ChainHeads { PersistedRejected = excluded });

        string json = JsonSerializer.Serialize(written, StateJson.Default.HeadDocument);
        HeadDocument read = JsonSerializer.Deserialize(json, StateJson.Default.HeadDocument)!;

        Assert.Equal(excluded, read.ToView().FindPersistedExclusions(read.ToRecord().Inputs));
    }
}
