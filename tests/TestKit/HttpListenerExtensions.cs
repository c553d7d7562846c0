using System.Net;

namespace OpSync.TestKit;

/// <summary>Accepts requests for the test doubles.</summary>
public static class HttpListenerExtensions
{
    private static readonly TimeSpan ClosedCheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>Returns the next request, or throws once the listener is closed.</summary>
    /// <remarks><see cref="HttpListener.GetContextAsync"/> never completes if it starts while the listener is closing.</remarks>
    public static async Task<HttpListenerContext> AcceptAsync(this HttpListener listener)
    {
        Task<HttpListenerContext> accepting = listener.GetContextAsync();
        while (true)
        {
            await ((Task)accepting).WaitAsync(ClosedCheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (accepting.IsCompleted) return await accepting;
            ObjectDisposedException.ThrowIf(!listener.IsListening, listener);
        }
    }
}
