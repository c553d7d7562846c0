using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Storing;
using OpSync.TestKit;
using Orleans.Serialization;
using Xunit;

namespace OpSync.Grains.Tests.Rules;

/// <summary>
/// Recorded messages and calls, which later versions must read. Matching names and IDs are not sufficient:
/// Orleans serializes records and structs differently, and the formats are incompatible.
/// </summary>
public sealed class MessageBytesTests
{
    [Fact]
    public async Task Recorded_messages_are_read_without_loss()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddSerializer(b => b.AddAssembly(typeof(StateBlob).Assembly)).BuildServiceProvider();
        Serializer serializer = services.GetRequiredService<Serializer>();
        string[] recorded = await File.ReadAllLinesAsync(
            RepositoryRoot.Combine("tests", "Grains.Tests", "Rules", "messages.txt"), TestContext.Current.CancellationToken);

        Assert.Equal([], recorded.SelectMany(line => FindLoss(serializer, line)));
    }

    /// <summary>
    /// Deserializes a message and serializes it again. New members make it longer; a lost member makes it shorter.
    /// </summary>
    private static IEnumerable<string> FindLoss(Serializer serializer, string line)
    {
        string[] parts = line.Split(" = ");
        byte[] sent = Convert.FromHexString(parts[1]);
        string? loss = null;
        try
        {
            byte[] again = serializer.SerializeToArray(serializer.Deserialize<object>(sent));
            if (again.Length < sent.Length) loss = "loses a value";
        }
        catch (Exception e)
        {
            loss = e.Message;
        }

        return loss is null ? [] : [$"{parts[0]}: {loss}"];
    }
}
