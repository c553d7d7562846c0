using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.ForkChoice;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Following;

public sealed class HeadDocumentTests
{
    [Fact]
    public void Exclusions_are_persisted_with_the_heads()
    {
        BlockId[] excluded = [new(101, default)];
        HeadDocument written = HeadDocument.Of(new(), new ChainHeads { PersistedRejected = excluded });

        string json = JsonSerializer.Serialize(written, HeadsDocumentJson.Default.HeadDocument);
        HeadDocument read = JsonSerializer.Deserialize(json, HeadsDocumentJson.Default.HeadDocument)!;

        Assert.Equal(excluded, read.ToView().FindPersistedExclusions(read.ToRecord().Inputs));
    }
}
