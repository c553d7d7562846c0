using System.Buffers;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;

namespace OpSync.Bench.Processes;

/// <summary>
/// The baseline: a program that reads one block per line and sends every client <c>engine_newPayload</c> and then
/// <c>engine_forkchoiceUpdated</c>. A line with the clients' URLs comes first.
/// </summary>
internal static class PlainRun
{
    /// <summary>Returns the line for a block: its hash, a space and the payload call.</summary>
    public static string WriteCall(SampleBlock block)
    {
        ArrayBufferWriter<byte> call = new();
        WritePayloadCall(call, block.Ssz, block.Facts.Version);
        return $"{block.Facts.Hash} {Encoding.UTF8.GetString(call.WrittenSpan)}";
    }

    public static void WritePayloadCall(IBufferWriter<byte> target, ReadOnlySpan<byte> ssz, PayloadVersion version)
    {
        using Utf8JsonWriter writer = new(target);
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload);
        writer.WriteStartObject();
        writer.WriteString("method"u8, "engine_newPayloadV4"u8);
        writer.WriteStartArray("params"u8);
        PayloadJson.WritePayload(writer, payload);
        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    public static byte[] WriteForkchoiceCall(string hash) =>
        Encoding.UTF8.GetBytes($$"""{"method":"engine_forkchoiceUpdatedV3","params":[{"headBlockHash":"{{hash}}"},null]}""");

    public static async Task<int> RunAsync()
    {
        string[] urls = [];
        Task[] pending = [];
        using HttpClient client = new();

        // Console.In has a small buffer, and would need over a hundred reads per block.
        using StreamReader input = new(Console.OpenStandardInput(), bufferSize: 1 << 20);
        Console.WriteLine(MeasuredProcess.Ready);
        while (await input.ReadLineAsync() is { } line)
        {
            if (line.StartsWith("http", StringComparison.Ordinal))
            {
                urls = line.Split(' ');
                pending = Array.ConvertAll(urls, static _ => Task.CompletedTask);
                Console.WriteLine(MeasuredProcess.Ready);
            }
            else if (line == MeasuredProcess.Stop) Console.WriteLine(MeasuredProcess.Ready);
            else if (line.Split(' ', 2) is [string hash, string call])
            {
                byte[] payload = Encoding.UTF8.GetBytes(call);
                byte[] forkchoice = WriteForkchoiceCall(hash);
                for (int i = 0; i < urls.Length; i++) pending[i] = DeliverAsync(client, urls[i], pending[i], payload, forkchoice);
            }
        }

        return 0;
    }

    private static async Task DeliverAsync(HttpClient client, string url, Task previous, byte[] payload, byte[] forkchoice)
    {
        await previous;
        await PostAsync(client, url, payload);
        await PostAsync(client, url, forkchoice);
    }

    public static async Task PostAsync(HttpClient client, string url, byte[] body)
    {
        using ByteArrayContent content = new(body);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using HttpResponseMessage answer = await client.PostAsync(url, content);
    }
}
