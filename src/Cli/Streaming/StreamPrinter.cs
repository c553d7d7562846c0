using System.Buffers;
using System.Diagnostics;
using System.Globalization;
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
    private readonly WaitReasons _errors = new();
    private ChainEvent? _last;
    private ulong? _to;
    private ChainHead? _head;
    private long _blocks;
    private long _drawnAt;

    /// <returns>False if the program that reads the output has exited, as <c>head</c> does.</returns>
    public bool TryPrint(StreamEvent change)
    {
        if (!Console.IsOutputRedirected) _line.Clear();
        _record.ResetWrittenCount();
        StreamRecords.Write(change, _record);
        try
        {
            output.Write(_record.WrittenSpan);
        }
        catch (IOException e) when (e.HResult == BrokenPipe)
        {
            return false;
        }

        // A failing gateway sends heads before each error, so they do not end an outage.
        if (change is not ChainEvent last) return true;
        _last = last;
        _errors.Clear();
        if (change is BlockEvent) _blocks++;
        if (Stopwatch.GetElapsedTime(_drawnAt) >= RedrawPeriod) Draw(last.Number + 1, waitsFor: null);
        return true;
    }

    public void Show(StreamStatus status)
    {
        _to = status.To;
        _head = status.Head;
        if (status.Error is not { Message: var error })
        {
            if (status.WaitsFor is { } reason) _line.NoteOnce(reason);
            Draw(status.Next, status.WaitsFor);
            return;
        }

        if (_errors.Add(error)) _line.Note($"{Terminal.Clean(error)} Retrying.");
    }

    public void ShowHowToResume()
    {
        // A tag in --to would resolve to another block in the next run. A height in its place changes the default of --head.
        string to = _to is null ? "" : $" --to {_to}";
        string head = _head is { } selected and not ChainHead.Unsafe ? $" --head {(StreamBound)selected}" : "";
        if (_last is not null) _line.Note($"To resume, use --from {_last.Number + 1} --parent {_last.Hash}{to}{head}");
    }

    public void Dispose() => _line.Dispose();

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
