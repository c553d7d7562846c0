using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Cli.Output;
using OpSync.Client;

namespace OpSync.Cli.Streaming;

/// <summary>Writes a stream's records in the gateway's format, and shows its progress on stderr.</summary>
internal sealed class StreamPrinter(Stream output) : IDisposable
{
    /// <summary>EPIPE, which is the <see cref="Exception.HResult"/> of a write to a closed pipe.</summary>
    private const int BrokenPipe = 32;

    private static readonly TimeSpan RedrawPeriod = TimeSpan.FromMilliseconds(200);

    private readonly LiveLine _line = new();
    private readonly ArrayBufferWriter<byte> _record = new();
    private ChainEvent? _last;
    private ulong? _to;
    private long _blocks;
    private long _drawnAt;
    private string? _lastError;

    /// <returns>False if the program that reads the output has exited, as <c>head</c> does.</returns>
    public bool TryPrint(ChainEvent change)
    {
        if (!Console.IsOutputRedirected) _line.Clear();
        try
        {
            output.Write(Format(change));
        }
        catch (IOException e) when (e.HResult == BrokenPipe)
        {
            return false;
        }

        _last = change;
        _lastError = null;
        if (change is BlockEvent) _blocks++;
        if (Stopwatch.GetElapsedTime(_drawnAt) >= RedrawPeriod) Draw(change.Number + 1, waitsFor: null);
        return true;
    }

    public void Show(StreamStatus status)
    {
        _to = status.To;
        if (status.Error is not { Message: var error })
        {
            Draw(status.Next, status.WaitsFor);
            return;
        }

        if (error != _lastError) _line.Note($"{Terminal.Clean(error)} Retrying.");
        _lastError = error;
    }

    public void ShowHowToResume()
    {
        if (_last is not null) _line.Note($"To resume, use --from {_last.Number + 1} --parent {_last.Hash}");
    }

    public void Dispose() => _line.Dispose();

    private ReadOnlySpan<byte> Format(ChainEvent change)
    {
        _record.ResetWrittenCount();
        using (Utf8JsonWriter json = new(_record))
        {
            json.WriteStartObject();
            if (change is BlockEvent block)
            {
                json.WriteString("type", "block");
                json.WritePropertyName("block");
                json.WriteRawValue(JsonMarshal.GetRawUtf8Value(block.Json), skipInputValidation: true);
            }
            else
            {
                json.WriteString("type", "reorg");
                json.WriteNumber("number", change.Number);
                json.WriteString("hash", change.Hash);
            }

            json.WriteEndObject();
        }

        _record.Write("\n"u8);
        return _record.WrittenSpan;
    }

    private void Draw(ulong? next, string? waitsFor)
    {
        _drawnAt = Stopwatch.GetTimestamp();
        List<string> parts = [string.Create(CultureInfo.InvariantCulture, $"{_blocks} blocks")];
        if (next is not null) parts.Add($"next {next}");
        if (_to + 1 - next is { } left) parts.Add($"{left} left");
        if (waitsFor is not null) parts.Add($"waiting: {waitsFor}");
        _line.Show(string.Join(", ", parts));
    }
}
