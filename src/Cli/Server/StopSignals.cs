using System.Runtime.InteropServices;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Server;

/// <summary>
/// Handles Ctrl+C, SIGTERM and SIGHUP. Registered first thing at startup, because an unhandled signal kills the process.
/// </summary>
/// <remarks>
/// The process ends within 10 s of the first signal, whatever hangs:
/// <code>
/// 0 s                        9.5 s                            9.8 s
/// the command is canceled    Main returns without it          the process exits without any cleanup
/// </code>
/// </remarks>
internal sealed partial class StopSignals : IDisposable
{
    /// <summary>Time that a command has to stop after a signal.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(9.5);

    /// <summary>Further time for a regular exit, which a blocked main thread or exit handler would prevent.</summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromMilliseconds(300);

    private readonly CancellationTokenSource _stopRequested = new();
    private readonly TaskCompletionSource<int> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration _interrupt;
    private readonly PosixSignalRegistration _terminate;
    private readonly PosixSignalRegistration _hangUp;

    /// <summary>The descriptors of stdin and stderr, if they were terminals at startup.</summary>
    private readonly int[] _terminals = Array.FindAll([0, 2], SpecialFile.IsTerminal);

    public StopSignals()
    {
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        _hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangUp);
    }

    /// <summary>
    /// A service's SIGHUP handler. If it is null, or the terminal was closed, SIGHUP is treated like SIGTERM.
    /// </summary>
    public static Action? HangUp { get; set; }

    /// <summary>Canceled by the first signal.</summary>
    public CancellationToken StopRequested => _stopRequested.Token;

    /// <summary>Completes with the signal's conventional exit code if the command does not stop in time.</summary>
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
        if (HangUp is { } handler && !OperatingSystem.IsWindows() && Array.TrueForAll(_terminals, SpecialFile.IsTerminal))
        {
            context.Cancel = true;
            handler();
            return;
        }

        // The terminal is closed. Discard output, because a failed write would abort the command's shutdown.
        if (!Console.IsErrorRedirected) Console.SetError(TextWriter.Null);
        if (!Console.IsOutputRedirected) Console.SetOut(TextWriter.Null);
        OnSignal(context);
    }

    private void OnSignal(PosixSignalContext context)
    {
        const int killed = 128;
        const int hangUp = 1;
        const int interrupt = 2;
        const int terminate = 15;
        context.Cancel = true;
        if (_stopRequested.IsCancellationRequested) return;
        int code = killed + context.Signal switch
        {
            PosixSignal.SIGINT => interrupt,
            PosixSignal.SIGHUP => hangUp,
            _ => terminate,
        };
        new Thread(() => EnforceDeadline(code)) { IsBackground = true, Name = "opsync shutdown" }.Start();
        try
        {
            _stopRequested.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The command has already finished.
        }
    }

    /// <summary>Runs on its own thread, because a hung disk or output pipe can block all threads of the pool.</summary>
    private void EnforceDeadline(int exitCode)
    {
#pragma warning disable RS0030 // Timers need the thread pool.
        Thread.Sleep(ShutdownTimeout);
        _ended.TrySetResult(exitCode);
        Thread.Sleep(ExitTimeout);
#pragma warning restore RS0030
        if (OperatingSystem.IsWindows()) Environment.Exit(exitCode);
        else ExitImmediately(exitCode);
    }

    [LibraryImport("libc", EntryPoint = "_exit")]
    private static partial void ExitImmediately(int exitCode);
}
