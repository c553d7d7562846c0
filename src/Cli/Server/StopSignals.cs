using System.Runtime.InteropServices;

namespace OpSync.Cli.Server;

/// <summary>Hears ctrl-C, SIGTERM and SIGHUP for a command, from the first line of the program on: until somebody listens, they
/// kill it.</summary>
internal sealed class StopSignals : IDisposable
{
    /// <summary>A command that was told to stop has this long.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopRequested = new();
    private readonly TaskCompletionSource<int> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration _interrupt, _terminate, _hangUp;

    public StopSignals()
    {
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        _hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangUp);
    }

    /// <summary>What a service does on SIGHUP. Without it a command ends as it does on SIGTERM: its terminal is gone.</summary>
    public static Action? HangUp { get; set; }

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken StopRequested => _stopRequested.Token;

    /// <summary>The exit code of a process that a signal has killed, if the command does not stop in time.</summary>
    public Task<int> Ended => _ended.Task;

    public void Dispose()
    {
        _terminate.Dispose();
        _interrupt.Dispose();
        _hangUp.Dispose();
        _stopRequested.Dispose();
    }

    private void OnHangUp(PosixSignalContext context)
    {
        if (HangUp is { } handler)
        {
            context.Cancel = true;
            handler();
            return;
        }

        // Nobody reads any more, and to write would fail: before the command has ended what it does.
        if (!Console.IsErrorRedirected) Console.SetError(TextWriter.Null);
        if (!Console.IsOutputRedirected) Console.SetOut(TextWriter.Null);
        OnSignal(context);
    }

    private void OnSignal(PosixSignalContext context)
    {
        const int killed = 128, hangUp = 1, interrupt = 2, terminate = 15;
        context.Cancel = true;
        if (_stopRequested.IsCancellationRequested) return;
        int code = killed + context.Signal switch
        {
            PosixSignal.SIGINT => interrupt,
            PosixSignal.SIGHUP => hangUp,
            _ => terminate,
        };
        _ = Task.Delay(ShutdownTimeout).ContinueWith(_ => _ended.TrySetResult(code), TaskScheduler.Default);
        try
        {
            _stopRequested.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The command has just ended by itself.
        }
    }
}
